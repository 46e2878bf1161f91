// Package write appends records to one topic, exactly once and in order, on gregor or Apache Kafka.
//
// A [Packer] puts records into batches, a [Window] collects the batches, and a [Writer] sends them.
//
// A client library would do the same, but only for records of the present. Brokers forget a
// producer whose last timestamp is older than producer.id.expiration.ms, and then store a repeated
// batch a second time. Copied records are often that old, so a Writer looks in the log before it
// repeats them (doubt.go), and then watches for a request that arrives late (doubles.go).
package write
