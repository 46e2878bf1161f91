package cases

import h "gregor/bench/harness"

// Goals are what gregor wants to reach on two processors.
var Goals = []h.Goal{
	{Text: "large batches, 64 MiB segments: throughput", Case: "large", Figure: h.MBps, Server: "gregor", Beside: "limit", Ratio: 0.85},
	{Text: "the same", Case: "large", Figure: h.MBps, Server: "gregor", Beside: "limit-disk", Ratio: 0.85},
	{Text: "large batches, 64 MiB segments: processor time", Case: "large", Figure: h.CPUperGB, Server: "gregor", Beside: "limit", Ratio: 1.15},
	{Text: "the same", Case: "large", Figure: h.CPUperGB, Server: "gregor", Beside: "limit-disk", Ratio: 1.15},
	{Text: "large batches, 1 GiB segments: throughput", Case: "large-1g", Figure: h.MBps, Server: "gregor", Beside: "limit", Ratio: 0.85},
	{Text: "large batches, 1 GiB segments: processor time", Case: "large-1g", Figure: h.CPUperGB, Server: "gregor", Beside: "limit", Ratio: 1.15},
	{Text: "small requests: throughput", Case: "small", Figure: h.Requests, Server: "gregor", Beside: "limit", Ratio: 0.85},
	{Text: "small requests: processor time", Case: "small", Figure: h.CPUperM, Server: "gregor", Beside: "limit", Ratio: 1.4},
	{Text: "p99 at 128 MB/s while segments roll and are deleted", Case: "rolling", Figure: h.P99, Server: "gregor", Beside: "limit", Ratio: 1.3},
	{Text: "p99 at 128 MB/s while they are compacted", Case: "compacting", Figure: h.P99, Server: "gregor", Beside: "limit", Ratio: 1.3},
	{Text: "p99 at full load, 64 MiB segments", Case: "large", Figure: h.P99, Server: "gregor", Beside: "limit", Ratio: 1.3},
	{Text: "flush before acknowledgement: throughput of the worst round", Case: "flush", Figure: h.Requests, Server: "gregor", Beside: "apache", Ratio: 15, EveryRound: true},
	{Text: "TLS, large batches: throughput", Case: "large", Figure: h.MBps, Server: "gregor-tls", Beside: "apache-tls", Ratio: 2},
	{Text: "TLS, large batches: processor time", Case: "large", Figure: h.CPUperGB, Server: "gregor-tls", Beside: "apache-tls", Ratio: 0.5},
	{Text: "TLS, small requests: throughput", Case: "small", Figure: h.Requests, Server: "gregor-tls", Beside: "apache-tls", Ratio: 2},
	{Text: "TLS, small requests: processor time", Case: "small", Figure: h.CPUperM, Server: "gregor-tls", Beside: "apache-tls", Ratio: 0.5},
	{Text: "TLS, consuming: throughput", Case: "fetch", Figure: h.MBps, Server: "gregor-tls", Beside: "apache-tls", Ratio: 2},
	{Text: "TLS, consuming: processor time", Case: "fetch", Figure: h.CPUperGB, Server: "gregor-tls", Beside: "apache-tls", Ratio: 0.5},
	{Text: "share group: throughput", Case: "share", Figure: h.Records, Server: "gregor", Beside: "apache", Ratio: 2},
	{Text: "1,000 consumers: time to form a group", Case: "consumers", Figure: Together, Server: "gregor", Beside: "apache", Ratio: 0.5},
	{Text: "1,000 consumers: time to replace one", Case: "consumers", Figure: OneLess, Server: "gregor", Beside: "apache", Ratio: 0.5},
	{Text: "10,000 groups: memory", Case: "many-groups", Figure: h.RSS, Server: "gregor", Beside: "apache", Ratio: 0.25},
	{Text: "login, ACLs and quotas, large batches: throughput", Case: "large-paired", Figure: h.MBps, Server: "gregor-login", Beside: "gregor", Ratio: 0.97, Paired: true},
	{Text: "login, ACLs and quotas, small requests: throughput", Case: "small-paired", Figure: h.Requests, Server: "gregor-login", Beside: "gregor", Ratio: 0.97, Paired: true},
	{Text: "login, ACLs and quotas, flush: throughput", Case: "flush-paired", Figure: h.Requests, Server: "gregor-login", Beside: "gregor", Ratio: 0.97, Paired: true},
	{Text: "login, ACLs and quotas, consuming: throughput", Case: "fetch-paired", Figure: h.MBps, Server: "gregor-login", Beside: "gregor", Ratio: 0.97, Paired: true},
	{Text: "login, ACLs and quotas, share group: throughput", Case: "share-paired", Figure: h.Records, Server: "gregor-login", Beside: "gregor", Ratio: 0.97, Paired: true},
	{Text: "login, ACLs and quotas: p99 while segments roll and are deleted", Case: "rolling", Figure: h.P99, Server: "gregor-login", Beside: "limit", Ratio: 1.3},
	{Text: "login, ACLs and quotas: p99 while they are compacted", Case: "compacting", Figure: h.P99, Server: "gregor-login", Beside: "limit", Ratio: 1.3},
	{Text: "login, ACLs and quotas, 1,000 consumers: time to form a group", Case: "consumers", Figure: Together, Server: "gregor-login", Beside: "apache", Ratio: 0.5},
}
