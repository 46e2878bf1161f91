package txn

import (
	"slices"

	"gregor/internal/coordinator"
	"gregor/internal/record"
)

// What only gregor stores about a transaction is in headers of its record, because a value of version 0 has no tagged fields. Apache Kafka
// ignores them.
const (
	stintsHeader = "gregor.stints"
	abortsHeader = "gregor.aborts"
)

// withHeaders leaves out a header for which the record has no room.
func (m *Machine) withHeaders(r coordinator.Record, s *stored) coordinator.Record {
	used := 0
	add := func(key string, value []byte) {
		if len(value) > 0 && m.fits(r, used+len(value)) {
			used += len(value)
			r.Headers = append(r.Headers, record.Header{Key: key, Value: value})
		}
	}
	if s.hasStints() {
		add(stintsHeader, s.stints)
	}
	add(abortsHeader, s.aborts)
	return r
}

func (s *stored) readHeaders(headers []record.Header) {
	for _, h := range headers {
		switch h.Key {
		case stintsHeader:
			s.stints = slices.Clone(h.Value)
		case abortsHeader:
			s.aborts = slices.Clone(h.Value)
		}
	}
}
