// Package nats starts a NATS server with JetStream, and generates load in its text protocol. A
// stream with file storage stands for a partition. Like Kafka, the server acknowledges a message
// after writing it to the file, without fsync. With `sync_interval: always` it calls fsync first.
package nats
