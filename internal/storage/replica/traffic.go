package replica

import "sync/atomic"

// Traffic counts what clients and followers have done with one topic at this broker. The handlers of their requests add to it.
type Traffic struct {
	Produces, RecordsIn, BytesIn, FailedProduces      atomic.Int64
	Fetches, BytesOut, ReplicatedBytes, FailedFetches atomic.Int64

	UnregisteredRecords atomic.Int64 // that schema validation has refused
}

// Traffic returns the counters of the partition's topic.
func (p *Partition) Traffic() *Traffic { return p.traffic }
