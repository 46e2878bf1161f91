package replica

import (
	"sync/atomic"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
)

// Traffic counts the produce and fetch traffic of one topic on this broker. A partition counts its
// appends, and the request handlers count the rest.
type Traffic struct {
	Produces, RecordsIn, BytesIn, FailedProduces      atomic.Int64
	Fetches, BytesOut, ReplicatedBytes, FailedFetches atomic.Int64

	// UnregisteredRecords counts the records that schema validation has refused.
	UnregisteredRecords atomic.Int64
}

// Traffic returns the counters of the partition's topic.
func (p *Partition) Traffic() *Traffic { return p.traffic }

// markerBytes is the size of a batch with a transaction marker.
const markerBytes = 78

// countAppend counts what a leader has accepted. As in Kafka, that includes the records of
// coordinators, markers, and batches that a producer has repeated.
func (t *Traffic) countAppend(a *appendArgs, info *log.AppendInfo) {
	if info.Duplicate {
		// Several batches with a duplicate among them are appended again, one by one.
		if _, rest, _ := record.Next(a.records); len(rest) > 0 {
			return
		}
	}
	size := len(a.records)
	if a.marker != nil {
		size = markerBytes
	}
	t.Produces.Add(int64(max(info.Batches, 1)))
	t.RecordsIn.Add(info.LastOffset - info.FirstOffset + 1)
	t.BytesIn.Add(int64(size))
}
