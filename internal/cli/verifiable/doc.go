// Package verifiable implements kafka-verifiable-producer and kafka-verifiable-consumer. They print
// each event as a line of JSON, from which a system test can verify that every acknowledged record
// was consumed.
package verifiable
