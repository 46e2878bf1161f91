package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicsAtOnce is the number of topics in one DescribeConfigs.
const topicsAtOnce = 500

// NewTopic is a topic to create.
type NewTopic struct {
	Name       string
	Partitions int32
	Replicas   int16 // -1 is the default of the cluster
	Settings   map[string]string
	// SchemaIDs are the highest that the records of a restored topic may name, by context.
	SchemaIDs map[string]int32
}

// Validate asks whether a topic could be created. It returns its number of replicas, and all its settings with the inherited ones.
func (c Client) Validate(ctx context.Context, t NewTopic) (replicas int16, effective map[string]string, err error) {
	result, err := c.createTopic(ctx, t, true)
	if err != nil {
		return 0, nil, err
	}
	err = answer(result.ConfigErrorCode, nil, "DescribeConfigs on topic "+t.Name)
	effective = map[string]string{}
	for _, setting := range result.Configs {
		if setting.Value != nil {
			effective[setting.Name] = *setting.Value
		}
	}
	return result.ReplicationFactor, effective, err
}

// Create creates a topic, unless one of its name exists.
func (c Client) Create(ctx context.Context, t NewTopic) error {
	_, err := c.createTopic(ctx, t, false)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

func (c Client) createTopic(ctx context.Context, t NewTopic, validateOnly bool) (result kmsg.CreateTopicsResponseTopic, err error) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: t.Replicas}
	for _, key := range slices.Sorted(maps.Keys(t.Settings)) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(t.Settings[key])})
	}
	if len(t.SchemaIDs) > 0 {
		metadata.AddSchemaIDs(&topic.UnknownTags, t.SchemaIDs)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	req.TimeoutMillis = brokerTimeoutMs
	req.ValidateOnly = validateOnly
	err = request.Retry(ctx, Patience, func() error {
		resp, err := send[*kmsg.CreateTopicsResponse](ctx, c, AnyBroker, req)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 {
			return errors.New("the broker has not answered for the topic")
		}
		result = resp.Topics[0]
		return answer(result.ErrorCode, result.ErrorMessage, "Create on topic "+t.Name+" and Alter on the cluster")
	})
	return result, err
}

// TopicSettings returns the values of some keys, by topic.
func (c Client) TopicSettings(ctx context.Context, topics []string, keys ...string) (map[string]map[string]string, error) {
	all := map[string]map[string]string{}
	for names := range slices.Chunk(topics, topicsAtOnce) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range names {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic,
				ResourceName: name,
				ConfigNames:  keys,
			})
		}
		resp, err := send[*kmsg.DescribeConfigsResponse](ctx, c, AnyBroker, req)
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Resources {
			if r.ErrorCode == kerr.UnknownTopicOrPartition.Code {
				continue
			}
			err := answer(r.ErrorCode, r.ErrorMessage, "DescribeConfigs on topic "+r.ResourceName)
			if err != nil {
				return nil, err
			}
			all[r.ResourceName], _ = settingsOf(r)
		}
	}
	return all, nil
}

// BrokerSettings returns the settings of one of the brokers that are not defaults, and the keys of those whose values it hides.
func (c Client) BrokerSettings(ctx context.Context) (settings map[string]string, hidden []string, err error) {
	cluster, err := c.Describe(ctx)
	if err != nil {
		return nil, nil, err
	}
	err = errors.New("no broker runs")
	for _, broker := range slices.Sorted(slices.Values(cluster.Brokers)) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(broker))}}
		var resp *kmsg.DescribeConfigsResponse
		resp, err = send[*kmsg.DescribeConfigsResponse](ctx, c, broker, req)
		if err == nil && len(resp.Resources) == 1 {
			r := resp.Resources[0]
			r.Configs = slices.DeleteFunc(r.Configs, isDefault)
			settings, hidden = settingsOf(r)
			return settings, hidden, answer(r.ErrorCode, r.ErrorMessage, "DescribeConfigs on the cluster")
		}
	}
	return nil, nil, err
}

func isDefault(s kmsg.DescribeConfigsResponseResourceConfig) bool {
	return s.Source == kmsg.ConfigSourceDefaultConfig
}

func settingsOf(r kmsg.DescribeConfigsResponseResource) (settings map[string]string, hidden []string) {
	settings = map[string]string{}
	for _, setting := range r.Configs {
		switch {
		case setting.Value != nil:
			settings[setting.Name] = *setting.Value
		case setting.IsSensitive:
			hidden = append(hidden, setting.Name)
		}
	}
	return settings, hidden
}

// AlterTopic sets some settings of a topic.
func (c Client) AlterTopic(ctx context.Context, topic string, set map[string]string) error {
	return c.alter(ctx, alteration(kmsg.ConfigResourceTypeTopic, topic, set), "topic "+topic)
}

func alteration(kind kmsg.ConfigResourceType, name string, set map[string]string) *kmsg.IncrementalAlterConfigsRequest {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: new(set[key])})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{resource}
	return req
}

func (c Client) alter(ctx context.Context, req *kmsg.IncrementalAlterConfigsRequest, what string) error {
	return request.Retry(ctx, Patience, func() error {
		resp, err := send[*kmsg.IncrementalAlterConfigsResponse](ctx, c, AnyBroker, req)
		if err != nil {
			return err
		}
		if len(resp.Resources) != 1 {
			return fmt.Errorf("the broker has not answered for %s", what)
		}
		return answer(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage, "AlterConfigs on "+what)
	})
}

// AwaitTopic returns when a broker knows a topic, and an error if that has another id.
func (c Client) AwaitTopic(ctx context.Context, name string, id metadata.UUID) error {
	found, err := c.AwaitTopicID(ctx, name)
	if err == nil && found != id {
		return errors.New("somebody else has created it meanwhile. Stop the clients, delete that topic, and run the command again")
	}
	return err
}

// AwaitTopicID returns the id of a topic when a broker knows it.
func (c Client) AwaitTopicID(ctx context.Context, name string) (id metadata.UUID, err error) {
	err = request.Retry(ctx, Patience, func() error {
		cluster, err := c.Describe(ctx, name)
		if err != nil {
			return err
		}
		if cluster.Topics[name] == nil {
			return request.Transient(errors.New("the brokers do not know it"))
		}
		id = cluster.Topics[name].ID
		return nil
	})
	return id, err
}
