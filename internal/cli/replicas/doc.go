// Package replicas implements the tools for replica placement and leadership:
// kafka-reassign-partitions, kafka-leader-election and kafka-log-dirs.
//
// A plan is the user's JSON file. It assigns partitions to brokers, and may also move replicas
// between the log directories of a broker. As with Kafka's tool, --execute only sets the throttles
// and starts the work; a later --verify removes the throttles.
package replicas
