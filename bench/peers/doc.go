// Package peers is other messaging systems as servers of the harness, for the workloads that they
// have too: NATS JetStream and RabbitMQ, with quorum queues and with streams. None of their client
// libraries is used: see package drive. What a client library costs comes on top for every system.
//
// A partition is a JetStream stream, a quorum queue, or a RabbitMQ stream:
//
//	                 nats                         rabbitmq-quorum             rabbitmq-stream
//	keeps            200 MB, one replica, no      200 MB, one member,         200 MB, segments of 64 MB,
//	                 message ids                  persistent messages         publishers without a name
//	acknowledged is  written, not flushed         flushed, several at once    written, not flushed
//	case flush       sync_interval: always,       as always                   not measured
//	                 an fsync for each record
//	128 records      one write, 128               one write, 128 confirms     one Publish with 128 entries;
//	                 acknowledgements; nats-fast:                             -batched: one entry that holds all,
//	                 one for many                                             as Kafka's record batch does
//	a reader         pull consumer, 8,192         prefetch 2,000, confirmed   credit for 32 chunks
//	                 records at a time            by the thousand
//
// A Kafka broker checks a batch and stores it as it came. NATS and RabbitMQ route each message by
// itself, and can deliver or remove it by itself. The ratios do not show this. Quorum queues flush,
// so compare them with gregor's case flush.
package peers
