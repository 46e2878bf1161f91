package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// allBrokers stands for the dynamic settings that all brokers share.
const allBrokers int32 = -1

// settings are values by their names. A value that the broker hides is empty.
type settings map[string]string

// edit is a change of one setting.
type edit struct {
	op    kmsg.IncrementalAlterConfigOp
	name  string
	value string
}

func set(name, value string) edit {
	return edit{op: kmsg.IncrementalAlterConfigOpSet, name: name, value: value}
}

func remove(name string) edit { return edit{op: kmsg.IncrementalAlterConfigOpDelete, name: name} }

func resourceName(broker int32) string {
	if broker == allBrokers {
		return ""
	}
	return strconv.Itoa(int(broker))
}

// topicSettings returns some settings of those topics that exist, without the defaults and the values that the broker hides.
func (c Client) topicSettings(ctx context.Context, topics []string, names ...string) (map[string]settings, error) {
	all := make(map[string]settings, len(topics))
	err := c.describeTopics(ctx, topics, names, func(r kmsg.DescribeConfigsResponseResource) {
		r.Configs = slices.DeleteFunc(r.Configs, func(setting kmsg.DescribeConfigsResponseResourceConfig) bool {
			return setting.Source == kmsg.ConfigSourceDefaultConfig || setting.IsDefault || setting.Value == nil
		})
		all[r.ResourceName] = settingsIn(r)
	})
	return all, err
}

func settingsIn(r kmsg.DescribeConfigsResponseResource) settings {
	values := settings{}
	for _, setting := range r.Configs {
		values[setting.Name] = valueOf(setting)
	}
	return values
}

// describeTopics calls use with some settings of each of the topics that exists.
func (c Client) describeTopics(ctx context.Context, topics, names []string, use func(kmsg.DescribeConfigsResponseResource)) error {
	for batch := range slices.Chunk(topics, batchSize) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, topic := range batch {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic,
				ResourceName: topic,
				ConfigNames:  names,
			})
		}
		resp, err := send[*kmsg.DescribeConfigsResponse](ctx, c, AnyBroker, req)
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			if r.ErrorCode == kerr.UnknownTopicOrPartition.Code {
				continue
			}
			err := answer(r.ErrorCode, r.ErrorMessage, Denied{Operation: toDescribeConfigs, Topic: r.ResourceName})
			if err != nil {
				return err
			}
			use(r)
		}
	}
	return nil
}

// layers are the settings of a broker. Each overrides those after it.
type layers struct {
	own    settings // the dynamic rates of this broker alone; for allBrokers the same as shared
	shared settings // the dynamic settings of all brokers
	file   settings // the rates in its properties file
}

// brokerSettings asks a broker for its settings, or any broker for those of allBrokers.
func (c Client) brokerSettings(ctx context.Context, broker int32) (layers, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker}}
	target := AnyBroker
	if broker != allBrokers {
		target = broker
		req.IncludeSynonyms = true
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			ResourceName: resourceName(broker),
			ConfigNames:  []string{leaderRate.setting(), followerRate.setting(), dirsRate.setting()},
		})
	}
	resp, err := send[*kmsg.DescribeConfigsResponse](ctx, c, target, req)
	if err != nil {
		return layers{}, err
	}
	found := layers{own: settings{}, shared: settings{}, file: settings{}}
	for _, r := range resp.Resources {
		err := answer(r.ErrorCode, r.ErrorMessage, Denied{Operation: toDescribeConfigs})
		if err != nil {
			return layers{}, err
		}
		for _, setting := range r.Configs {
			found.add(r.ResourceName, setting)
		}
	}
	if broker == allBrokers {
		found.own = found.shared
	}
	return found, nil
}

func (l layers) add(resource string, setting kmsg.DescribeConfigsResponseResourceConfig) {
	if resource == resourceName(allBrokers) {
		l.shared[setting.Name] = valueOf(setting)
		return
	}
	if setting.Source == kmsg.ConfigSourceDynamicBrokerConfig {
		l.own[setting.Name] = valueOf(setting)
	}
	for _, synonym := range setting.ConfigSynonyms {
		if synonym.Source == kmsg.ConfigSourceStaticBrokerConfig && synonym.Value != nil {
			l.file[setting.Name] = *synonym.Value
		}
	}
}

func valueOf(setting kmsg.DescribeConfigsResponseResourceConfig) string {
	if setting.Value == nil {
		return ""
	}
	return *setting.Value
}

// editTopics changes the settings of those topics that exist. With onlyCheck it changes nothing, but fails as it would.
func (c Client) editTopics(ctx context.Context, edits map[string][]edit, onlyCheck bool) error {
	for batch := range slices.Chunk(sortedKeys(edits), batchSize) {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.ValidateOnly = onlyCheck
		for _, topic := range batch {
			req.Resources = append(req.Resources, resourceOf(kmsg.ConfigResourceTypeTopic, topic, edits[topic]))
		}
		resp, err := send[*kmsg.IncrementalAlterConfigsResponse](ctx, c, AnyBroker, req)
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			err := answer(r.ErrorCode, r.ErrorMessage, Denied{Operation: toAlterConfigs, Topic: r.ResourceName})
			if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
				return fmt.Errorf("cannot change the throttle of topic %s: %w", r.ResourceName, err)
			}
		}
	}
	return nil
}

// editBroker changes the settings of a broker, or of allBrokers, all at once. A broker takes its own only from itself.
func (c Client) editBroker(ctx context.Context, broker int32, edits []edit) error {
	if len(edits) == 0 {
		return nil
	}
	target := broker
	if broker == allBrokers {
		target = AnyBroker
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resourceOf(kmsg.ConfigResourceTypeBroker, resourceName(broker), edits))
	resp, err := send[*kmsg.IncrementalAlterConfigsResponse](ctx, c, target, req)
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		err := answer(r.ErrorCode, r.ErrorMessage, Denied{Operation: toAlterConfigs})
		if err != nil {
			return fmt.Errorf("cannot change the settings of %s: %w", brokerName(broker), err)
		}
	}
	return nil
}

func resourceOf(kind kmsg.ConfigResourceType, name string, edits []edit) kmsg.IncrementalAlterConfigsRequestResource {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, e := range edits {
		config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: e.name, Op: e.op}
		if e.op != kmsg.IncrementalAlterConfigOpDelete {
			config.Value = &e.value
		}
		r.Configs = append(r.Configs, config)
	}
	return r
}

func brokerName(broker int32) string {
	if broker == allBrokers {
		return "all brokers"
	}
	return fmt.Sprintf("broker %d", broker)
}
