package controller

import (
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// maxProofAgeMs limits how often the controller writes a NoOpRecord to prove to a broker that the
// controller is still active. All brokers that ask within this time get the same record as proof.
// So the metadata log grows no faster than in an idle Apache Kafka cluster.
//
// A record must not be reused once another controller may have been elected. An election starts
// only after the election timeout, so a record is never reused for longer than half of that
// timeout.
const maxProofAgeMs = 500

// proveMetadataEnd answers a broker that needs up-to-date metadata before it deletes data. It
// returns the offset and epoch of the last record that the broker must apply.
//
// Returning the current end of the log would be unsafe: another controller may have been elected,
// and have committed more records, without this one knowing. So the result refers to a new record,
// which can be committed only if this controller still leads. If d has no record to append, a
// NoOpRecord is added, or a very recent one is reused (see maxProofAgeMs).
func (m *machine) proveMetadataEnd(e env, d *decision) logreport.MetadataEnd {
	if len(d.records) == 0 && !e.isOnlyVoter && e.nowMs >= m.soft.proofDueMs {
		m.soft.proofDueMs = e.nowMs + min(maxProofAgeMs, e.config.Int64("controller.quorum.election.timeout.ms")/2)
		d.records = []metadata.Record{&metadata.NoOpRecord{}}
		d.changesNothing = true
	}
	return logreport.MetadataEnd{Offset: m.nextOffset() + int64(len(d.records)) - 1, Epoch: e.epoch}
}
