package txn

import (
	"slices"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/record"
)

// These record headers store gregor's additions to the state of a transaction. Tagged fields cannot
// be used, because version 0 of the record's value has none. Apache Kafka ignores the headers.
const (
	stintsHeader  = "gregor.stints"
	abortsHeader  = "gregor.aborts"
	commitsHeader = "gregor.commits"
	epochsHeader  = "gregor.epochs"
)

// withHeaders returns r with the record headers that store gregor's additions to Kafka's
// transaction state s. If a header does not fit into the record, that header and all later headers
// are omitted.
func (m *Machine) withHeaders(r coordinator.Record, s *stored) coordinator.Record {
	used := 0
	add := func(key string, value []byte) {
		used += len(key) + len(value)
		if len(value) > 0 && m.fits(r, used) {
			r.Headers = append(r.Headers, record.Header{Key: key, Value: value})
		}
	}
	add(epochsHeader, s.history.committed.encode())
	if s.hasStints() {
		add(stintsHeader, s.stints)
	}
	// Add the list of aborted transactions before the list of committed ones, because later headers
	// are dropped if the record is full. A coordinator that loaded only the commits could tell a
	// partition leader to commit records that were in fact aborted.
	add(abortsHeader, s.history.aborts)
	add(commitsHeader, s.history.commits)
	return r
}

func (s *stored) readHeaders(headers []record.Header) {
	for _, h := range headers {
		switch h.Key {
		case stintsHeader:
			s.stints = slices.Clone(h.Value)
		case abortsHeader:
			s.history.aborts = slices.Clone(h.Value)
		case commitsHeader:
			s.history.commits = slices.Clone(h.Value)
		case epochsHeader:
			s.history.committed = decodeEpochRange(h.Value)
		}
	}
}
