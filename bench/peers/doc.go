// Package peers lets the benchmark harness run other messaging systems, on the workloads that they
// support. These are NATS JetStream, RabbitMQ quorum queues and RabbitMQ streams. Package drive
// generates the load without their client libraries, so no system's results include the cost of a
// client library.
//
// Each Kafka partition corresponds to one stream or queue, which retains 200 MB.
//
// NATS JetStream (server name "nats"):
//   - A stream has one replica, and messages have no ids.
//   - A message is acknowledged once it is written, without an fsync. The "flush" benchmark sets
//     sync_interval: always, which syncs every record.
//   - A batch of 128 records is one write with 128 acknowledgements. In the variant "nats-fast",
//     one acknowledgement covers many records.
//   - A reader is a pull consumer that requests 8,192 records at a time.
//
// RabbitMQ quorum queues ("rabbitmq-quorum"):
//   - A queue has one member, and messages are persistent.
//   - A message is always synced before it is acknowledged, and several messages share an fsync. So
//     compare these results with gregor's "flush" benchmark.
//   - A batch of 128 records is one write with 128 confirms.
//   - A reader prefetches 2,000 messages, and acknowledges 1,000 at a time.
//
// RabbitMQ streams ("rabbitmq-stream"):
//   - A stream has 64 MB segments, and publishers are unnamed.
//   - A message is acknowledged once it is written, without an fsync. The "flush" benchmark is not
//     run.
//   - A batch of 128 records is one Publish with 128 entries. In the variant
//     "rabbitmq-stream-batched", one entry holds all records, like a Kafka record batch.
//   - A reader has credit for 32 chunks.
//
// A Kafka broker validates a batch and stores it unchanged. NATS and RabbitMQ do more: they route
// each message individually, and can deliver or remove it individually. The results do not reflect
// that difference.
package peers
