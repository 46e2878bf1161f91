package txn

import (
	"slices"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/record"
)

// What only gregor stores about a transaction is in headers of its record, because a value of version 0 has no tagged fields. Apache Kafka
// ignores them.
const (
	stintsHeader  = "gregor.stints"
	abortsHeader  = "gregor.aborts"
	commitsHeader = "gregor.commits"
	epochsHeader  = "gregor.epochs"
)

// withHeaders ends with the first header for which the record has no room. So it never has the commits without the aborts.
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
