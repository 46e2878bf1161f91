// Package drive generates the workloads of bench/load for servers that do not speak Kafka's
// protocol: NATS JetStream and RabbitMQ. Each protocol provides a Writer, which sends pre-encoded
// requests and counts the replies. This package decides when each request is sent.
//
// As in bench/load, no client libraries are used. The client shares a machine with the server, and
// a library would use more CPU time per message than some of these servers do.
package drive
