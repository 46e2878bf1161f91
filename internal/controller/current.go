package controller

import (
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// maxProofAgeMs is how long one record shows that this controller is the active one. So the log grows no faster than that of an idle
// Apache Kafka, however many brokers ask. A broker can miss only what a successor has committed within that time. Voters
// elect a successor only after their election timeout, so half of that timeout counts if it is shorter.
const maxProofAgeMs = 500

// proveMetadataEnd answers a broker that asks in its heartbeat how far it must apply the metadata before it may delete by it.
//
// A controller that is cut off, or was paused, may not know that it has been replaced. So it names a new record, which it adds to the
// decision if needed. If that record is ever committed, then all records that were committed before the heartbeat precede it.
func (m *machine) proveMetadataEnd(e env, d *decision) logreport.MetadataEnd {
	if len(d.records) == 0 && !e.isOnlyVoter && e.nowMs >= m.soft.proofDueMs {
		m.soft.proofDueMs = e.nowMs + min(maxProofAgeMs, e.config.Int64("controller.quorum.election.timeout.ms")/2)
		d.records = []metadata.Record{&metadata.NoOpRecord{}}
		d.changesNothing = true
	}
	return logreport.MetadataEnd{Offset: m.nextOffset() + int64(len(d.records)) - 1, Epoch: e.epoch}
}
