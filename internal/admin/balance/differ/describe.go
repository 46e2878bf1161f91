package differ

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/base/tagged"
	"gregor/internal/config"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/setup"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerTag is a private tagged field of DescribeLogDirs. In a request it asks for the broker's
// settings, and in a response it contains a Broker as JSON.
//
// DescribeLogDirs is used because the balancer needs permission for it anyway. DescribeConfigs
// needs another permission, and hides the settings and environment variables of the remote store.
const brokerTag = 26540

// Broker contains the settings of a broker that determine how long, and where, it retains records.
type Broker struct {
	Cleanup  map[string]string `json:"cleanup"` // the effective values of brokerKeys
	Store    *setup.Identity   `json:"store"`
	Protects bool              `json:"protects"` // Protects is set if the broker honours deletion.protection.
	// OnlyDefaults is set if the user may not describe the broker, so that its defaults were
	// inferred from the configs of topics.
	OnlyDefaults bool `json:"-"`
}

// Ask returns a DescribeLogDirs request with a tagged field that asks the broker for its retention
// and remote store settings. The broker responds by calling Tell.
func Ask() *kmsg.DescribeLogDirsRequest {
	req := request.NewDescribeLogDirs()
	req.UnknownTags.Set(brokerTag, nil)
	return req
}

// Tell adds this broker's retention and remote store settings to a DescribeLogDirs response, as a
// tagged field. It does so only if the request asks for them (see Ask).
func Tell(live *config.Live, store *setup.Identity, question, answer *kmsg.Tags) {
	if !tagged.Has(question, brokerTag) {
		return
	}
	b := Broker{Cleanup: map[string]string{}, Store: store, Protects: true}
	keys := brokerKeys()
	for _, e := range live.DescribeBroker(keys...) {
		if e.Value != nil && slices.Contains(keys, e.Name) {
			b.Cleanup[e.Name] = *e.Value
		}
	}
	text, _ := json.Marshal(b) // Encoding these plain fields cannot fail.
	answer.Set(brokerTag, text)
}

// Told reads a broker's retention and remote store settings from the tagged fields of a
// DescribeLogDirs response. ok is false for Apache Kafka, which does not send them.
func Told(answer *kmsg.Tags) (b Broker, ok bool) {
	text, _ := tagged.Value(answer, brokerTag)
	ok = json.Unmarshal(text, &b) == nil
	return b, ok
}

func brokerKeys() []string {
	return append(config.BrokerCleanupKeys(), config.BrokerOnlyCleanupKeys()...)
}

// AskBroker returns a DescribeConfigs resource for a broker's retention settings. Send it to that
// broker, and parse the result with ReadBroker. If withStore is set, it asks for all settings, to
// learn the broker's remote store too.
func AskBroker(id int32, withStore bool) kmsg.DescribeConfigsRequestResource {
	r := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id))}
	if !withStore {
		r.ConfigNames = brokerKeys()
	}
	return r
}

// ReadBroker parses the response to AskBroker.
func ReadBroker(r kmsg.DescribeConfigsResponseResource) Broker {
	b := Broker{Cleanup: map[string]string{}}
	keys := brokerKeys()
	all := map[string]string{}
	for _, c := range r.Configs {
		all[c.Name] = ""
		if c.Value == nil {
			continue
		}
		all[c.Name] = *c.Value
		if slices.Contains(keys, c.Name) {
			b.Cleanup[c.Name] = *c.Value
		}
	}
	b.Store = setup.IdentifyDescribed(all)
	return b
}

// AskDefaults builds a DescribeConfigs query for a broker's default retention and compaction
// settings. It reads each default indirectly, from a topic that does not override it. ReadDefaults
// parses the results.
func AskDefaults(topics map[string]Topic) (questions []kmsg.DescribeConfigsRequestResource) {
	open := slices.Sorted(maps.Keys(Normalized(config.Cleanup{})))
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		question := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name}
		open = slices.DeleteFunc(open, func(key string) bool {
			_, isSet := topics[name][key]
			if !isSet {
				question.ConfigNames = append(question.ConfigNames, key)
			}
			return !isSet
		})
		if len(question.ConfigNames) > 0 {
			questions = append(questions, question)
		}
	}
	return questions
}

// ReadDefaults derives a broker's defaults from its responses to AskDefaults. It is the fallback
// for a user who may describe topics, but not brokers.
func ReadDefaults(answers []kmsg.DescribeConfigsResponseResource) Broker {
	b := Broker{Cleanup: map[string]string{}, Store: &setup.Identity{}, OnlyDefaults: true}
	for _, r := range answers {
		for _, c := range r.Configs {
			if c.Value != nil && config.IsCleanupKey(c.Name) && c.Name != config.TieredKey {
				b.Cleanup[BrokerKey(c.Name)] = *c.Value
			}
		}
	}
	return b
}

// Topic contains a topic's own overrides of the TopicKeys. Overrides apply on every broker.
type Topic map[string]string

// TopicKeys returns the settings that ReadTopic needs.
func TopicKeys() []string {
	return append(slices.Sorted(maps.Keys(config.Cleanup{}.Settings())), config.DeletionProtectionKey)
}

// ReadTopic extracts a topic's overrides from a DescribeConfigs response.
func ReadTopic(configs []kmsg.DescribeConfigsResponseResourceConfig) Topic {
	t := Topic{}
	for _, c := range configs {
		isNeeded := config.IsCleanupKey(c.Name) || c.Name == config.DeletionProtectionKey
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig && c.Value != nil && isNeeded {
			t[c.Name] = *c.Value
		}
	}
	return t
}

// IsTiered reports whether the topic has tiered storage.
func (t Topic) IsTiered() bool { return config.IsTiered(t) }
