package controller

import (
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// maxProofAgeMs limits how often the controller writes a NoOpRecord to prove to a broker that it is
// still active. Brokers that ask within this time share one record. So the metadata log grows no
// faster than in an idle Apache Kafka cluster.
//
// The risk is that a new controller commits records within this time, and the broker misses them. A
// new controller is elected only after the election timeout, so a record is never shared for more
// than half of that timeout.
const maxProofAgeMs = 500

// proveMetadataEnd returns the offset that a broker must apply before it may consider its metadata
// current, and delete data on that basis.
//
// The controller's own end offset is not enough, because a controller that is cut off or was paused
// may have been replaced without knowing it. So the result is the offset and epoch of a new record,
// which is added to d if necessary. If that record is ever committed, it follows all records that
// were committed before the broker asked.
func (m *machine) proveMetadataEnd(e env, d *decision) logreport.MetadataEnd {
	if len(d.records) == 0 && !e.isOnlyVoter && e.nowMs >= m.soft.proofDueMs {
		m.soft.proofDueMs = e.nowMs + min(maxProofAgeMs, e.config.Int64("controller.quorum.election.timeout.ms")/2)
		d.records = []metadata.Record{&metadata.NoOpRecord{}}
		d.changesNothing = true
	}
	return logreport.MetadataEnd{Offset: m.nextOffset() + int64(len(d.records)) - 1, Epoch: e.epoch}
}
