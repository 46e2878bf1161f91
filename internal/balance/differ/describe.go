package differ

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/config"
	"gregor/internal/tiered/setup"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// storeTag is a private tagged field of a broker's resource in DescribeConfigs. In a request it asks for the identity of the store, and
// in a response it has that as JSON. The settings alone tell neither the keys nor what comes from the environment.
const storeTag = 26540

// Broker has the settings of a broker that decide what becomes of the records of its replicas.
type Broker struct {
	Cleanup map[string]string // the effective values of brokerKeys
	Store   *setup.Identity
	// Protects says that it honours deletion.protection, as every broker does that knows storeTag.
	Protects bool
}

func brokerKeys() []string {
	return append(config.BrokerCleanupKeys(), config.BrokerOnlyCleanupKeys()...)
}

// AskBroker returns the question for ReadBroker. Only that broker can answer it. Without withStore the answer is much shorter, but
// serves only for topics without tiered storage.
func AskBroker(id int32, withStore bool) kmsg.DescribeConfigsRequestResource {
	r := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id))}
	r.UnknownTags.Set(storeTag, nil)
	if !withStore {
		r.ConfigNames = brokerKeys()
	}
	return r
}

// TellStore adds a broker's store to its answer, if the question is from AskBroker.
func TellStore(store *setup.Identity, question, answer *kmsg.Tags) {
	question.Each(func(tag uint32, _ []byte) {
		if tag == storeTag {
			text, _ := json.Marshal(store) // texts cannot fail
			answer.Set(storeTag, text)
		}
	})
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
	r.UnknownTags.Each(func(tag uint32, text []byte) {
		var told *setup.Identity
		if tag == storeTag && json.Unmarshal(text, &told) == nil {
			b.Store = told
			b.Protects = true
		}
	})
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
