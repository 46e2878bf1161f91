package controller

import (
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// maxProofAgeMs is how long proveMetadataEnd reuses one record as proof that this controller is
// still active. With this reuse, the log grows no faster than in an idle Apache Kafka, however many
// brokers ask. The price is that a broker could miss records that a successor commits within this
// time. Voters elect a successor only after their election timeout, so the reuse is also limited to
// half of that timeout.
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
