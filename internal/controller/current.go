package controller

import (
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// maxProofAgeMs limits how often the controller writes a NoOpRecord to prove to a broker that the
// controller is still active. All brokers that ask within this time get the same record as proof.
// So the metadata log grows no faster than in an idle Apache Kafka cluster.
//
// A reused record is a false proof if another controller was elected since it was written. An
// election happens only after the election timeout, so reuse is also limited to half of that
// timeout.
const maxProofAgeMs = 500

// proveMetadataEnd answers a broker that needs up-to-date metadata before it deletes data. It
// returns the offset and epoch of the record through which the broker must apply the metadata log.
//
// The current end of this controller's log is not enough. A controller that is cut off or was
// paused may have been replaced without knowing it. So the result refers to a new record, which is
// added to d if necessary. If that record is ever committed, it follows all records that were
// committed before the broker asked.
func (m *machine) proveMetadataEnd(e env, d *decision) logreport.MetadataEnd {
	if len(d.records) == 0 && !e.isOnlyVoter && e.nowMs >= m.soft.proofDueMs {
		m.soft.proofDueMs = e.nowMs + min(maxProofAgeMs, e.config.Int64("controller.quorum.election.timeout.ms")/2)
		d.records = []metadata.Record{&metadata.NoOpRecord{}}
		d.changesNothing = true
	}
	return logreport.MetadataEnd{Offset: m.nextOffset() + int64(len(d.records)) - 1, Epoch: e.epoch}
}
