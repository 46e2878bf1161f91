// Package rabbitmq starts RabbitMQ and generates load for it: for quorum queues in AMQP 0-9-1 with
// publisher confirms, and for streams in the stream protocol. A queue or a stream stands for a
// partition.
//
// A quorum queue confirms a message after an fsync, which many messages share. A stream, like
// Kafka, confirms a message after writing it to the file, without fsync.
package rabbitmq
