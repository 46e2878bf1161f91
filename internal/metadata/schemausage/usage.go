// Package schemausage tells from the metadata how a cluster uses the topic of its schemas.
//
// The registry is turned on in the properties of some brokers, which controllers and other brokers cannot read. So a broker says in its
// registration which topic it serves, and which it can validate against, as supported features whose names end with the topic. They are
// never finalized, and their range includes level 0, so every controller stores them, also an older one or one of Apache Kafka. A
// registration outlasts its process, so the topic stays in use while those brokers are down.
package schemausage

import (
	"fmt"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	servesPrefix    = "gregor.schema.registry."
	validatesPrefix = "gregor.schema.validation."
)

// GroupProtocol is the protocol type of the groups in which Confluent's registry and Karapace elect their writer.
const GroupProtocol = "sr"

// OtherRegistryKey names the registry against which Confluent Server validates. This program asks no other registry, and the same id
// may mean another schema there. So a broker with this setting does not validate against its own.
const OtherRegistryKey = "confluent.schema.registry.url"

// NamesOtherRegistry reports whether a broker has [OtherRegistryKey].
func NamesOtherRegistry(broker *config.Values) bool {
	url, _ := broker.Text(OtherRegistryKey)
	return strings.TrimSpace(url) != ""
}

// Announce adds to a registration what a broker with these settings does.
func Announce(req *kmsg.BrokerRegistrationRequest, broker *config.Values) {
	add := func(prefix string) {
		name := prefix + broker.String("schema.registry.topic")
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: name, MaxSupportedVersion: 1})
	}
	if broker.String("schema.registry.listener") != "" {
		add(servesPrefix)
	}
	if !NamesOtherRegistry(broker) {
		add(validatesPrefix)
	}
}

// ServedTopic returns the topic of the registry that a registering broker serves, or "".
func ServedTopic(req *kmsg.BrokerRegistrationRequest) string {
	for _, f := range req.Features {
		if topic, ok := strings.CutPrefix(f.Name, servesPrefix); ok {
			return topic
		}
	}
	return ""
}

// Use is why a topic must keep its schemas. Both fields are parts of a sentence.
type Use struct {
	Cause  string
	WayOut string
}

// Of returns nil unless a broker serves a registry from the topic, or another topic is validated against it. The topic need not exist.
func Of(image *metadata.Image, topic string) *Use {
	if b := image.BrokerSupporting(servesPrefix + topic); b != nil {
		return &Use{
			Cause:  fmt.Sprintf("the schema registry of broker %d keeps its schemas there", b.ID),
			WayOut: "restart all brokers without schema.registry.listener (gregor up: --registry-port off), and unregister those that are gone",
		}
	}
	if image.BrokerSupporting(validatesPrefix+topic) == nil {
		return nil
	}
	if validated := image.ValidatedTopic(); validated != "" {
		return &Use{
			Cause:  fmt.Sprintf("the records of topic %s are validated against its schemas", validated),
			WayOut: "turn schema validation off for all topics",
		}
	}
	return nil
}

// IsServed reports whether a broker serves a registry from the topic.
func IsServed(image *metadata.Image, topic string) bool {
	return image.BrokerSupporting(servesPrefix+topic) != nil
}

// ValidationSource returns the topic against which all brokers validate, or why there is none. All registered brokers count, because any
// of them may get a replica.
func ValidationSource(image *metadata.Image) (topic string, err error) {
	for b := range image.Brokers() {
		own := announcedTopic(b, validatesPrefix)
		if own == "" {
			return "", fmt.Errorf("broker %d runs Apache Kafka or an older release, or has %s, which is not supported. "+
				"Upgrade it, remove that setting, or unregister the broker if it is gone", b.ID, OtherRegistryKey)
		}
		if topic != "" && own != topic {
			return "", fmt.Errorf("broker %d has schema.registry.topic=%s, and others have %s. Give all brokers the same", b.ID, own, topic)
		}
		topic = own
	}
	if image.Topic(topic) == nil && !IsServed(image, topic) {
		return "", fmt.Errorf("the cluster has no schema registry, and no topic %s. Set schema.registry.listener on a broker", topic)
	}
	return topic, nil
}

// CheckOnlyRegistry returns an error if a broker serves a registry from another topic. Clients of both would get the same ids.
func CheckOnlyRegistry(image *metadata.Image, topic string) error {
	for b := range image.Brokers() {
		if other := announcedTopic(b, servesPrefix); other != "" && other != topic {
			return fmt.Errorf("broker %d has schema.registry.topic=%s, and this broker has %s; give all brokers the same, "+
				"or unregister that broker if it is gone", b.ID, other, topic)
		}
	}
	return nil
}

func announcedTopic(b *metadata.Broker, prefix string) string {
	for feature := range b.Features {
		if topic, ok := strings.CutPrefix(feature, prefix); ok {
			return topic
		}
	}
	return ""
}
