package cases

import h "gregor/bench/harness"

// Page has the lines of the table in docs/performance.md.
var Page = []h.Line{
	{Text: "produce batches of 128 KB", Case: "large", Figure: h.MBps, Unit: "MB/s"},
	{Text: "produce single records of 100 bytes, 16 connections", Case: "small", Figure: h.Requests, Unit: "requests/s"},
	{Text: "the same, 1,000 connections", Case: "active", Figure: h.Requests, Unit: "requests/s"},
	{Text: "the same with `flush.messages=1`, 32 connections", Case: "flush", Figure: h.Requests, Unit: "requests/s"},
	{Text: "consume from the beginning", Case: "fetch", Figure: h.MBps, Unit: "MB/s"},
	{Text: "Java producer (`kafka-producer-perf-test`)", Case: "perf-produce", Figure: h.MBps, Unit: "MB/s"},
	{Text: "Java consumer (`kafka-consumer-perf-test`)", Case: "perf-fetch", Figure: h.MBps, Unit: "MB/s"},
	{Text: "three brokers, three replicas: batches of 128 KB", Case: "cluster-large", Figure: h.MBps, Unit: "MB/s"},
	{Text: "producer to consumer at 2,000 records/s, median", Case: "latency", Figure: h.Deliver50, Unit: "ms"},
	{Text: "processor time for 1 GB produced in batches of 128 KB", Case: "large", Figure: h.CPUperGB, Unit: "s"},
	{Text: "processor time for 1 GB consumed", Case: "fetch", Figure: h.CPUperGB, Unit: "s"},
	{Text: "a consumer group of 1,000 members forms", Case: "consumers", Figure: Together, Unit: "ms"},
	{Text: "a share group gets and accepts records of 100 bytes", Case: "share", Figure: h.Records, Unit: "records/s"},
	{Text: "start an empty broker", Case: "start", Figure: h.Millis, Unit: "ms"},
	{Text: "`kafka-topics --list`", Case: "list", Figure: h.Millis, Unit: "ms"},
	{Text: "memory of an idle broker", Case: "cluster-idle", Figure: h.RSSMost, Unit: "MB"},
	{Text: "memory of a broker under load", Case: "cluster-large", Figure: h.RSSMost, Unit: "MB"},
}

// Apache is the column of Apache Kafka.
var Apache = h.Peer{Server: h.ApacheName, Title: "Apache Kafka"}

// Peers lists the servers that gregor is compared with in the table in docs/performance.md.
var Peers = []h.Peer{
	Apache,
	{Server: "nats", Title: "NATS JetStream"},
	{Server: "rabbitmq-quorum", Title: "RabbitMQ queue"},
	{Server: "rabbitmq-stream", Title: "RabbitMQ stream"},
	{Server: h.LimitName, Title: "limit"},
}
