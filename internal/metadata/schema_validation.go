package metadata

import "strings"

// These topic settings make the broker refuse records whose schema is not registered. They have the
// same names as in Confluent Server.
const (
	KeyValidationKey   = "confluent.key.schema.validation"
	ValueValidationKey = "confluent.value.schema.validation"
	KeyStrategyKey     = "confluent.key.subject.name.strategy"
	ValueStrategyKey   = "confluent.value.subject.name.strategy"
)

// SubjectStrategy determines the schema registry subject for a record. Its value is the name of the
// Java class that implements the strategy in Confluent's serializers.
type SubjectStrategy string

// The supported subject name strategies. A topic that was configured on Confluent Server may have a
// different one.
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
	TopicSubject string // the subject to use if Strategy is ByTopicName
}

// ValidationOf returns the schema validation that a topic's settings require, or nil for none. Any
// value other than "false" enables validation, so that a typo cannot turn it off.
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
