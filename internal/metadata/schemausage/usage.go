// Package schemausage determines from the metadata whether a cluster depends on a topic for its
// schemas.
//
// The schema registry is enabled in a broker's properties file, which other nodes cannot read. So
// each broker names the schemas topic in its registration, if it serves a registry or can validate
// records. A registration remains while its broker is down, so the topic still counts as used then.
//
// The registration carries this information as supported features whose names end with the topic
// name. These features are never finalized, and their range includes level 0. Every controller
// therefore stores them, even one that runs Apache Kafka.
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

// GroupProtocol is the JoinGroup protocol type that Confluent Schema Registry and Karapace use to
// elect their primary instance.
const GroupProtocol = "sr"

// OtherRegistryKey is Confluent Server's setting for the URL of an external schema registry. A
// gregor broker with this setting offers no schema validation. It cannot query the external
// registry, and in its own registry the same id may mean a different schema.
const OtherRegistryKey = "confluent.schema.registry.url"

// NamesOtherRegistry reports whether a broker is configured with an external schema registry; see
// [OtherRegistryKey].
func NamesOtherRegistry(broker *config.Values) bool {
	url, _ := broker.Text(OtherRegistryKey)
	return strings.TrimSpace(url) != ""
}

// Announce adds up to two features to a broker's registration: one if the broker serves a schema
// registry, and one if it can validate records against schemas. Each feature's name ends with the
// name of the schemas topic.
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

// ServedTopic returns the topic in which the registering broker's schema registry stores its
// schemas, or "" if the broker serves no registry.
func ServedTopic(req *kmsg.BrokerRegistrationRequest) string {
	for _, f := range req.Features {
		if topic, ok := strings.CutPrefix(f.Name, servesPrefix); ok {
			return topic
		}
	}
	return ""
}

// Use explains why the cluster depends on a topic of schemas (Cause), and how to end that
// dependency (WayOut). Both fields are clauses for an error message.
type Use struct {
	Cause  string
	WayOut string
}

// Of reports how the cluster depends on a topic: a broker serves a registry from it, or other
// topics are validated against it. Of returns nil if neither applies. The topic need not exist.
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

// ValidationSource returns the topic of schemas against which all brokers validate records, or an
// error that explains why there is no such topic. It considers all registered brokers, because any
// of them may get a replica.
func ValidationSource(image *metadata.Image) (topic string, err error) {
	for b := range image.Brokers() {
		own := announcedTopic(b, validatesPrefix)
		if own == "" {
			return "", fmt.Errorf("broker %d runs Apache Kafka, or has %s, which is not supported. "+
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

// CheckOnlyRegistry returns an error if any broker serves a registry from a different topic. Two
// such registries would assign the same ids to different schemas.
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
