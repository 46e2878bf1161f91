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

// brokerTag is a private tagged field of DescribeLogDirs, which every plan needs anyway. In a request it asks for a Broker, and in a
// response it has that as JSON. DescribeConfigs needs another permission, and tells neither the keys of a store nor its environment.
const brokerTag = 26540

// Broker has the settings of a broker that decide what becomes of the records of its replicas.
type Broker struct {
	Cleanup  map[string]string `json:"cleanup"` // the effective values of brokerKeys
	Store    *setup.Identity   `json:"store"`
	Protects bool              `json:"protects"` // it honours deletion.protection
	// OnlyDefaults says that nothing is known of it but the defaults of its topics.
	OnlyDefaults bool `json:"-"`
}

// Ask returns the request to which a broker adds its description with Tell.
func Ask() *kmsg.DescribeLogDirsRequest {
	req := request.NewDescribeLogDirs()
	req.UnknownTags.Set(brokerTag, nil)
	return req
}

// Tell adds the description of a broker to its answer, if the question is from Ask.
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
	text, _ := json.Marshal(b) // texts cannot fail
	answer.Set(brokerTag, text)
}

// Told reads what Tell has added. Apache Kafka and older releases add nothing.
func Told(answer *kmsg.Tags) (b Broker, ok bool) {
	text, _ := tagged.Value(answer, brokerTag)
	ok = json.Unmarshal(text, &b) == nil
	return b, ok
}

func brokerKeys() []string {
	return append(config.BrokerCleanupKeys(), config.BrokerOnlyCleanupKeys()...)
}

// AskBroker returns the question for ReadBroker. Only that broker can answer it. Without withStore the answer is much shorter, but
// serves only for topics without tiered storage.
func AskBroker(id int32, withStore bool) kmsg.DescribeConfigsRequestResource {
	r := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id))}
	if !withStore {
		r.ConfigNames = brokerKeys()
	}
	return r
}

// ReadBroker reads the answer of a broker.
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

// AskDefaults returns the questions for ReadDefaults: for each setting, one about a topic that inherits it.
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

// ReadDefaults describes a broker whose own settings the user may not read. A broker describes topics with its own defaults.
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

// Topic has those of the TopicKeys that a topic sets itself. They count on every broker.
type Topic map[string]string

// TopicKeys returns the settings that ReadTopic needs.
func TopicKeys() []string {
	return append(slices.Sorted(maps.Keys(config.Cleanup{}.Settings())), config.DeletionProtectionKey)
}

// ReadTopic reads the answer of any broker about a topic.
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
