package production

import h "gregor/bench/harness"

// independent bounds the ratio of two costs that should be equal. It leaves room for the noise
// between rounds.
const independent = 1.3

// Goals lists gregor's performance targets for the benchmark cases of this package, and for the
// case named "idle".
var Goals = []h.Goal{
	{Text: "first read_committed fetch after a start: MB from the disk",
		Case: "prod-committed", Figure: diskMB, Server: "gregor", EveryRound: true, Ratio: 16},
	{Text: "read_committed fetch of old data: processor time", Case: "prod-segments",
		Figure: committedCPU, Server: "gregor", ByFigure: uncommittedCPU, Ratio: 1.5},
	{Text: "one consumer of 3,000 partitions: processor time", Case: "prod-consumer",
		Figure: batchCPU + at10N, Server: "gregor", ByFigure: batchCPU + atN, Ratio: 1.3},
	{Text: "3,000 partitions and 500 producers: p99", Case: "prod-clients",
		Figure: h.Deliver99 + at10N, Server: "gregor", ByFigure: h.Deliver99 + atN, Ratio: 3},
	{Text: "one producer's transactions: commits a second", Case: "prod-transactions",
		Figure: h.Commits, Server: "gregor", Beside: h.ApacheName, Ratio: 10},
	{Text: "first cold read after a start: processor time", Case: "prod-backlog",
		Figure: h.CPUperGB, Server: "gregor", Beside: h.ApacheName, Ratio: 1},
	{Text: "producers' p99 during that read", Case: "prod-backlog", Figure: h.P99, Server: "gregor", Beside: h.ApacheName, Ratio: 0.333},
	{Text: "gzip batches of 1 MB: processor time", Case: "prod-compression",
		Figure: gzipCPU, Server: "gregor", Beside: h.ApacheName, Ratio: 0.667},
	{Text: "zstd batches of 1 MB: processor time", Case: "prod-compression",
		Figure: zstdCPU, Server: "gregor", Beside: h.ApacheName, Ratio: 0.667},
	{Text: "recompression to zstd: processor time", Case: "prod-compression",
		Figure: recompressCPU, Server: "gregor", Beside: h.ApacheName, Ratio: 0.667},
	{Text: "Metadata of 30,000 partitions: processor time", Case: "prod-partitions",
		Figure: metadataCPU + at10N, Server: "gregor", ByFigure: metadataCPU + atN, Ratio: 10},
	{Text: "Metadata of 3,000 partitions: processor time", Case: "prod-partitions",
		Figure: metadataCPU + atN, Server: "gregor", Beside: h.ApacheName, Ratio: 0.2},
	{Text: "DescribeAcls with 10,000 ACLs: processor time", Case: "prod-acls",
		Figure: describeCPU + at10N, Server: "gregor", ByFigure: describeCPU + atN, Ratio: independent},
	{Text: "InitProducerId with 10,000 ACLs: processor time", Case: "prod-acls",
		Figure: producerIDCPU + at10N, Server: "gregor", ByFigure: producerIDCPU + atN, Ratio: independent},
	{Text: "start with 30,000 partitions: seconds", Case: "prod-partitions", Figure: startTime + at10N, Server: "gregor", Ratio: 3},
	{Text: "controlled shutdown with 30,000 partitions: seconds",
		Case: "prod-partitions", Figure: shutdownTime + at10N, Server: "gregor", Ratio: 3},
	{Text: "30 idle brokers: processor time", Case: "prod-brokers-30",
		Figure: h.Cores, Server: "gregor", ByCase: "prod-brokers-5", Ratio: 6},
	{Text: "an idle connection: memory", Case: "idle", Figure: h.PerConn, Server: "gregor", Beside: h.ApacheName, Ratio: 1},
	{Text: "the slowest new topic at full load: ms to its first record", Case: "prod-new-topic",
		Figure: firstRecordWorst, Server: "gregor", EveryRound: true, Ratio: 50},
}

// Page lists the rows of the table of production cases in docs/performance.md.
var Page = []h.Line{
	{Text: "first read_committed fetch after a start, 3 GB partition: read from the disk",
		Case: "prod-committed", Figure: diskMB, Unit: "MB"},
	{Text: "one consumer of 3,000 partitions: processor time for a batch", Case: "prod-consumer", Figure: batchCPU + at10N, Unit: "µs"},
	{Text: "one producer's transactions, back to back", Case: "prod-transactions", Figure: h.Commits, Unit: "commits/s"},
	{Text: "first cold read after a start, beside producers: processor time for 1 GB", Case: "prod-backlog", Figure: h.CPUperGB, Unit: "s"},
	{Text: "the producers' p99 meanwhile", Case: "prod-backlog", Figure: h.P99, Unit: "ms"},
	{Text: "processor time for a batch of 1 MB, gzip", Case: "prod-compression", Figure: gzipCPU, Unit: "ms"},
	{Text: "the same, zstd", Case: "prod-compression", Figure: zstdCPU, Unit: "ms"},
	{Text: "the same, snappy stored as zstd", Case: "prod-compression", Figure: recompressCPU, Unit: "ms"},
	{Text: "start with 3,000 partitions", Case: "prod-partitions", Figure: startTime + atN, Unit: "s"},
	{Text: "the same with 30,000", Case: "prod-partitions", Figure: startTime + at10N, Unit: "s"},
	{Text: "memory of an idle connection", Case: "idle", Figure: h.PerConn, Unit: "KB"},
	{Text: "first record of a new topic at full load, slowest of a round", Case: "prod-new-topic", Figure: firstRecordWorst, Unit: "ms"},
}
