// Package config parses, validates and describes Kafka's settings. One table, in the folder facts,
// contains the type, default, valid values and update mode of each broker, topic, group and
// client-metrics key of Apache Kafka 4.4, and of the broker keys that exist only in 3.9. The
// folder meanings says in a sentence what each key does; see [Key.Meaning].
//
// [ParseBroker] turns the properties of a broker into [Values]. [Live] holds the current values of
// a running broker: the static properties from its file, overridden by the dynamic cluster-wide
// defaults, and then by the dynamic settings of this broker. [Topic] and [Group] return the
// effective configuration of a topic or group: its overrides, and the broker's values for all other
// keys.
//
// Values are immutable, so goroutines can share them. Asking for a key that is not in the table is
// a programming error, and panics.
//
// # Security
//
// A setting that asks for protection is either honoured or refused, because an operator who is
// silently ignored would rely on protection that does not exist. This also applies to options that
// Apache Kafka gets from the JVM; see package jvm. A leftover line, which Kafka ignores too, gets a
// warning instead; see [Values.Ignored].
//
// A reference is a value such as ${file:/path:key}, which a config provider resolves (KIP-297,
// KIP-421). Resolved values may be secrets, so callers must not show them in responses, errors or
// logs.
package config
