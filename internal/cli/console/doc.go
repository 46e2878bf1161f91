// Package console is kafka-console-producer, kafka-console-consumer and kafka-console-share-consumer.
//
// All three first wait for their topic, in topic.go. With a schema registry they also have the names of Confluent's tools, in
// registry.go; registry_settings.go says which settings count for the registry.
//
// The producer:
//
//	producer_options.go  the options
//	producer.go          sending
//	producer_lines.go    a line of input as a record
//	producer_mark.go     a byte-order mark in front of the first line
//	producer_registry.go keys and values of JSON, encoded with a schema
//	producer_schema.go   which schema that is
//
// The consumer:
//
//	consumer_options.go    the options
//	consumer.go            reading, until there is enough
//	consumer_positions.go  the offsets that a group commits: those of records that were printed
//	formatter*.go          how a record is printed
//
// The share consumer reads and prints with the consumer's code:
//
//	reader_options.go  the options of both
//	share_options.go   its own options
//	share.go           which records it accepts, releases and rejects
package console
