package metadata

import "strings"

// The settings with which a topic refuses records whose schema is not registered. The names are
// those of Confluent Server.
const (
	KeyValidationKey   = "confluent.key.schema.validation"
	ValueValidationKey = "confluent.value.schema.validation"
	KeyStrategyKey     = "confluent.key.subject.name.strategy"
	ValueStrategyKey   = "confluent.value.subject.name.strategy"
)

// SubjectStrategy says under which subject a schema must be registered. It is the name of a Java
// class.
type SubjectStrategy string

// The strategies. Metadata that Confluent Server has written may name others.
const (
	NotValidated      SubjectStrategy = ""
	ByTopicName       SubjectStrategy = "io.confluent.kafka.serializers.subject.TopicNameStrategy"
	ByRecordName      SubjectStrategy = "io.confluent.kafka.serializers.subject.RecordNameStrategy"
	ByTopicRecordName SubjectStrategy = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
)

// Validation describes the schema validation that a topic requires for keys and values.
type Validation struct {
	Topic      string
	Key, Value SubjectRule
}

// SubjectRule determines the subject under which the schema of a key or a value must be registered.
type SubjectRule struct {
	Strategy     SubjectStrategy
	TopicSubject string // the subject for ByTopicName
}

// ValidationOf returns the schema validation that a topic's overrides require, or nil for none. It
// treats any value other than "false" as true, so that an invalid setting cannot turn validation
// off.
func ValidationOf(topic string, overrides map[string]string) *Validation {
	key := strategyOf(overrides, KeyValidationKey, KeyStrategyKey)
	value := strategyOf(overrides, ValueValidationKey, ValueStrategyKey)
	if key == NotValidated && value == NotValidated {
		return nil
	}
	return &Validation{Topic: topic, Key: SubjectRule{key, topic + "-key"}, Value: SubjectRule{value, topic + "-value"}}
}

func strategyOf(overrides map[string]string, validationKey, strategyKey string) SubjectStrategy {
	text, isSet := overrides[validationKey]
	if !isSet || strings.EqualFold(strings.TrimSpace(text), "false") {
		return NotValidated
	}
	if class := strings.TrimSpace(overrides[strategyKey]); class != "" {
		return SubjectStrategy(class)
	}
	return ByTopicName
}
