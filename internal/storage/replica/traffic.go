package replica

import "sync/atomic"

// Traffic counts the produce and fetch traffic of one topic on this broker. The request handlers
// update it.
type Traffic struct {
	Produces, RecordsIn, BytesIn, FailedProduces      atomic.Int64
	Fetches, BytesOut, ReplicatedBytes, FailedFetches atomic.Int64

	// UnregisteredRecords counts the records that schema validation has refused.
	UnregisteredRecords atomic.Int64
}

// Traffic returns the counters of the partition's topic.
func (p *Partition) Traffic() *Traffic { return p.traffic }
