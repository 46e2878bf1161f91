// Package verifiable is kafka-verifiable-producer and kafka-verifiable-consumer. They print each event as a line of JSON, from which
// a test can tell whether every acknowledged record was consumed.
//
//	options.go    the options that both have
//	events.go     the lines that they print
//	producer*.go  the producer
//	consumer*.go  the consumer
package verifiable
