// Package configs implements kafka-configs and kafka-client-metrics.
//
// An entity is anything that has settings, such as a topic, broker, group, user or client id. The
// settings of users, clients and IP addresses are quotas and SCRAM credentials, which have their
// own APIs. With --zookeeper, kafka-configs edits znodes directly, as in Kafka 3.9.
package configs
