package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// allBrokers selects the cluster-wide settings in place of a broker id. Requests for these settings
// can go to any broker.
const allBrokers = AnyBroker

// settings maps setting names to values. Sensitive settings have an empty value.
type settings map[string]string

func resourceName(broker int32) string {
	if broker == allBrokers {
		return ""
	}
	return strconv.Itoa(int(broker))
}

// topicSettings returns the named settings of each existing topic, omitting defaults and hidden
// values.
func (c Client) topicSettings(ctx context.Context, topics []string, names ...string) (map[string]settings, error) {
	all := make(map[string]settings, len(topics))
	err := c.describeTopics(ctx, topics, names, func(r kmsg.DescribeConfigsResponseResource) {
		r.Configs = slices.DeleteFunc(r.Configs, func(setting request.Config) bool {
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

// describeTopics calls use with the named settings of each topic. It skips topics that do not
// exist.
func (c Client) describeTopics(ctx context.Context, topics, names []string, use func(kmsg.DescribeConfigsResponseResource)) error {
	for batch := range slices.Chunk(topics, batchSize) {
		req := request.NewDescribeConfigs(kmsg.ConfigResourceTypeTopic, batch, names...)
		resp, err := req.RequestWith(ctx, c.to(AnyBroker))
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

// layers contains a broker's settings by source, in order of decreasing precedence.
type layers struct {
	// own holds the throttle rates set dynamically for this broker alone. If the layers describe
	// the whole cluster (allBrokers), it equals layers.shared.
	own settings
	// shared holds the dynamic cluster-wide defaults.
	shared settings
	file   settings // file holds the rates in the broker's properties file.
}

// brokerSettings reads the cluster-wide settings and, unless broker is allBrokers, that broker's
// own throttle rates.
func (c Client) brokerSettings(ctx context.Context, broker int32) (layers, error) {
	req := request.NewDescribeConfigs(kmsg.ConfigResourceTypeBroker, []string{resourceName(allBrokers)})
	if broker != allBrokers {
		req.IncludeSynonyms = true
		rates := request.NewDescribeBrokerConfigs(broker, leaderRate.setting(), followerRate.setting(), dirsRate.setting())
		req.Resources = append(req.Resources, rates.Resources...)
	}
	resp, err := req.RequestWith(ctx, c.to(broker))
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

func (l layers) add(resource string, setting request.Config) {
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

func valueOf(setting request.Config) string {
	if setting.Value == nil {
		return ""
	}
	return *setting.Value
}

// editTopics changes topic settings, ignoring topics that do not exist. If onlyCheck is set, the
// edits are only validated.
func (c Client) editTopics(ctx context.Context, edits request.ConfigEdits, onlyCheck bool) error {
	all := request.NewAlterConfigs(kmsg.ConfigResourceTypeTopic, edits)
	all.ValidateOnly = onlyCheck
	for batch := range slices.Chunk(all.Resources, batchSize) {
		req := *all
		req.Resources = batch
		resp, err := req.RequestWith(ctx, c.to(AnyBroker))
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

// editBroker atomically changes the settings of a broker, or of allBrokers. Per-broker edits must
// be sent to that broker.
func (c Client) editBroker(ctx context.Context, broker int32, edits []request.ConfigEdit) error {
	if len(edits) == 0 {
		return nil
	}
	req := request.NewAlterConfigs(kmsg.ConfigResourceTypeBroker, request.ConfigEdits{resourceName(broker): edits})
	return request.AlterConfigs(ctx, c.to(broker), req, func(code int16, message *string) error {
		if err := answer(code, message, Denied{Operation: toAlterConfigs}); err != nil {
			return fmt.Errorf("cannot change the settings of %s: %w", brokerName(broker), err)
		}
		return nil
	})
}

func brokerName(broker int32) string {
	if broker == allBrokers {
		return "all brokers"
	}
	return fmt.Sprintf("broker %d", broker)
}
