package subjects

import (
	"maps"
	"math"
	"slices"
)

// lostGUID is the placeholder guid of a retired id whose schema the log may have lost. New ids are
// higher than all retired ids, so retiring one id also protects all lower ids. An id retired in
// GlobalContext protects all contexts.
var lostGUID = GUID{15: 1}

// IsLost reports whether g is the placeholder for a retired id whose schema is unknown. An import
// may restore a schema under such an id.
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

// WithMargin returns the highest id that each context may have reached if up to margin ids were
// assigned after the ids in highest. The result for GlobalContext covers the contexts that are
// missing from highest.
func WithMargin(highest map[string]int32, margin int64) map[string]int32 {
	reached := map[string]int32{DefaultContext: 0, GlobalContext: 0}
	maps.Copy(reached, highest)
	for context, id := range reached {
		reached[context] = int32(min(int64(max(id, highest[GlobalContext]))+margin, math.MaxInt32))
	}
	return reached
}

// SkipIDs returns records that make all future ids of each context higher than used[context].
func (s *State) SkipIDs(used map[string]int32) []Record {
	b := s.NewBatch()
	for _, context := range slices.Sorted(maps.Keys(used)) {
		if used[context] > s.HighestID(context) {
			b.retire(contextID{context, used[context]}, lostGUID)
		}
	}
	return b.records
}

// ReserveUpTo makes sure that future ids in a context are higher than id. It returns true if id was
// above the highest id that the machine knew.
func (m *Machine) ReserveUpTo(context string, id int32) (wasLost bool) {
	if id <= m.state.HighestID(context) {
		return false
	}
	m.snapshot = nil
	m.state.reserve(contextID{context, id}, lostGUID)
	return true
}
