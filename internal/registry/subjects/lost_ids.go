package subjects

import (
	"maps"
	"math"
	"slices"
)

// lostGUID retires an id that may have been given to a schema which the log has lost. New ids are higher, so one such id also protects
// those below it. In GlobalContext it does so for all contexts.
var lostGUID = GUID{15: 1}

// IsLost reports whether the guid of a retired id says that nobody knows its schema, which an import may bring back.
func (g GUID) IsLost() bool { return g == lostGUID }

// HighestIDs returns HighestID for each context that has ever had an id.
func (s *State) HighestIDs() map[string]int32 {
	highest := map[string]int32{}
	for v := s.byID.ceiling(idKey{}); v != nil; {
		context := ContextOf(v.Subject)
		highest[context] = s.HighestID(context)
		v = s.byID.ceiling(idKey{subject: endOf(context), id: math.MaxInt32})
	}
	for context, found := s.retiredContextFrom(DefaultContext); found; context, found = s.retiredContextFrom(context + "\x00") {
		highest[context] = s.HighestID(context)
	}
	return highest
}

func (s *State) retiredContextFrom(first string) (context string, found bool) {
	for id := range s.retired.ascend(contextID{context: first}) {
		return id.context, true
	}
	return "", false
}

// WithMargin returns the ids that a registry may have reached, by context, if it has given up to margin ids after the highest known
// ones. The id of GlobalContext stands for the contexts that nobody knows.
func WithMargin(highest map[string]int32, margin int64) map[string]int32 {
	reached := map[string]int32{DefaultContext: 0, GlobalContext: 0}
	maps.Copy(reached, highest)
	for context, id := range reached {
		reached[context] = int32(min(int64(max(id, highest[GlobalContext]))+margin, math.MaxInt32))
	}
	return reached
}

// SkipIDs returns the records after which new ids are above some that may be in use, by context.
func (s *State) SkipIDs(used map[string]int32) []Record {
	b := s.NewBatch()
	for _, context := range slices.Sorted(maps.Keys(used)) {
		if used[context] > s.HighestID(context) {
			b.retire(contextID{context, used[context]}, lostGUID)
		}
	}
	return b.records
}

// ReserveUpTo keeps the ids of a context from being given up to one that has been. It reports whether the machine did not know that.
func (m *Machine) ReserveUpTo(context string, id int32) (wasLost bool) {
	if id <= m.state.HighestID(context) {
		return false
	}
	m.snapshot = nil
	m.state.reserve(contextID{context, id}, lostGUID)
	return true
}
