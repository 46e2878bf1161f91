package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/backup"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicsAtOnce is the number of topics in one DescribeConfigs.
const topicsAtOnce = 500

// NewTopic is a topic to create.
type NewTopic struct {
	Name       string
	Partitions int32
	Replicas   int16 // replication factor; -1 selects the cluster's default
	Settings   map[string]string
	// SchemaIDs maps each schema context to the highest schema id that the records of a restored
	// topic may refer to.
	SchemaIDs map[string]int32
}

// Validate checks whether a topic could be created. It returns the topic's replication factor and
// its effective settings, including defaults.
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

// Create creates a topic. It does nothing if a topic with that name exists.
func (c Client) Create(ctx context.Context, t NewTopic) error {
	_, err := c.createTopic(ctx, t, false)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

func (c Client) createTopic(ctx context.Context, t NewTopic, validateOnly bool) (result kmsg.CreateTopicsResponseTopic, err error) {
	topic := request.NewTopic(t.Name, t.Partitions, t.Replicas, t.Settings)
	if len(t.SchemaIDs) > 0 {
		metadata.AddSchemaIDs(&topic.UnknownTags, t.SchemaIDs)
	}
	req := request.NewCreateTopic(topic, brokerTimeout)
	req.ValidateOnly = validateOnly
	err = request.Retry(ctx, RetryTimeout, func() error {
		result, err = request.CreateTopic(ctx, c.To(AnyBroker), req, request.Answer)
		return ExplainDenial(err, "Create on topic "+t.Name+" and Alter on the cluster")
	})
	return result, err
}

// TopicSettings returns the values of the given config keys for each topic, keyed by topic name and
// then by config key.
func (c Client) TopicSettings(ctx context.Context, topics []string, keys ...string) (map[string]map[string]string, error) {
	all := map[string]map[string]string{}
	for names := range slices.Chunk(topics, topicsAtOnce) {
		req := request.NewDescribeConfigs(kmsg.ConfigResourceTypeTopic, names, keys...)
		resp, err := req.RequestWith(ctx, c.To(AnyBroker))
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
			all[r.ResourceName], _ = settingsOf(r.Configs)
		}
	}
	return all, nil
}

// BrokerSettings returns the non-default settings of the first broker that responds. hidden lists
// the sensitive keys, whose values a broker does not reveal.
func (c Client) BrokerSettings(ctx context.Context) (settings map[string]string, hidden []string, err error) {
	cluster, err := c.Describe(ctx)
	if err != nil {
		return nil, nil, err
	}
	err = errors.New("no broker runs")
	for _, broker := range slices.Sorted(slices.Values(cluster.Brokers)) {
		req := request.NewDescribeBrokerConfigs(broker)
		var resp *kmsg.DescribeConfigsResponse
		resp, err = req.RequestWith(ctx, c.To(broker))
		if err == nil && len(resp.Resources) == 1 {
			r := resp.Resources[0]
			settings, hidden = settingsOf(slices.DeleteFunc(r.Configs, isDefault))
			return settings, hidden, answer(r.ErrorCode, r.ErrorMessage, "DescribeConfigs on the cluster")
		}
	}
	return nil, nil, err
}

// OwnTopics returns the topics of the schema registry and of the audit log. If the brokers do not
// tell them, it returns the defaults.
func (c Client) OwnTopics(ctx context.Context) (schemas, audit string) {
	settings, _, _ := c.BrokerSettings(ctx)
	return cmp.Or(settings["schema.registry.topic"], backup.DefaultSchemasTopic), settings["audit.log.topic"]
}

func isDefault(s kmsg.DescribeConfigsResponseResourceConfig) bool {
	return s.Source == kmsg.ConfigSourceDefaultConfig
}

func settingsOf(configs []request.Config) (settings map[string]string, hidden []string) {
	settings = map[string]string{}
	for _, setting := range configs {
		switch {
		case setting.Value != nil:
			settings[setting.Name] = *setting.Value
		case setting.IsSensitive:
			hidden = append(hidden, setting.Name)
		}
	}
	return settings, hidden
}

// AlterTopic sets the given configs of a topic, and leaves its other configs unchanged.
func (c Client) AlterTopic(ctx context.Context, topic string, set map[string]string) error {
	return c.alter(ctx, alteration(kmsg.ConfigResourceTypeTopic, topic, set), "topic "+topic)
}

func alteration(kind kmsg.ConfigResourceType, name string, set map[string]string) *kmsg.IncrementalAlterConfigsRequest {
	var edits []request.ConfigEdit
	for _, key := range slices.Sorted(maps.Keys(set)) {
		edits = append(edits, request.SetConfig(key, set[key]))
	}
	return request.NewAlterConfigs(kind, request.ConfigEdits{name: edits})
}

func (c Client) alter(ctx context.Context, req *kmsg.IncrementalAlterConfigsRequest, what string) error {
	return request.Retry(ctx, RetryTimeout, func() error {
		return ExplainDenial(request.AlterConfigs(ctx, c.To(AnyBroker), req, request.Answer), "AlterConfigs on "+what)
	})
}

// AwaitTopic waits until a topic appears in a broker's metadata. It fails if the topic has a
// different id.
func (c Client) AwaitTopic(ctx context.Context, name string, id metadata.UUID) error {
	found, err := c.AwaitTopicID(ctx, name)
	if err == nil && found != id {
		return errors.New("somebody else has created it meanwhile. Stop the clients, delete that topic, and run the command again")
	}
	return err
}

// AwaitTopicID waits until a topic appears in a broker's metadata, and returns the topic's id.
func (c Client) AwaitTopicID(ctx context.Context, name string) (id metadata.UUID, err error) {
	err = request.Retry(ctx, RetryTimeout, func() error {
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
