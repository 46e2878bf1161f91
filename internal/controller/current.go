package controller

import (
	"gregor/internal/metadata"
	"gregor/internal/tagged"
)

// proofLastsMs is how long one record shows that this controller is the active one. The others wait longer than that before they replace
// a controller that has reached them. So the log grows no faster than that of an idle Apache Kafka, however many brokers ask.
const proofLastsMs = 500

// currentOffset answers a broker that asks in its heartbeat how far it must apply the metadata before it may delete by it.
//
// A controller that is cut off, or was paused, may not know that it has been replaced. But it cannot commit any more. So it adds a record
// to those of the heartbeat, and the reply waits for that record as for all earlier ones.
func (m *machine) currentOffset(e env, records []metadata.Record) (offset int64, withProof []metadata.Record) {
	if e.isDisconnected { // the record would hold up the replies to all heartbeats
		return tagged.UnknownMetadataOffset, records
	}
	if !e.isOnlyVoter && e.nowMs >= m.soft.proofDueMs {
		m.soft.proofDueMs = e.nowMs + proofLastsMs
		records = append(records, &metadata.NoOpRecord{})
	}
	return m.nextOffset() + int64(len(records)) - 1, records
}
