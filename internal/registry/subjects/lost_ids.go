package subjects

import (
	"maps"
	"math"
	"slices"
)

// lostGUID is the placeholder guid of a schema id that is reserved because the schemas topic may
// have lost its schema. New ids are higher than all reserved ids, so reserving one id also keeps
// all lower ids from being reused. An id reserved in GlobalContext has this effect in all contexts.
var lostGUID = GUID{15: 1}

// IsLost reports whether g is the placeholder guid of a schema id that is reserved because its
// schema may have been lost. An import may restore a schema under such an id.
func (g GUID) IsLost() bool { return g == lostGUID }

// HighestIDs returns the highest schema id of each context, including the ids that are no longer in
// use. It omits contexts that have never had an id.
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

// WithMargin estimates the highest schema id that each context may have used, when some
// registrations may be lost. It adds margin to the highest known id of each context. The result's
// entry for GlobalContext applies to all contexts that are not listed.
func WithMargin(highest map[string]int32, margin int64) map[string]int32 {
	reached := map[string]int32{DefaultContext: 0, GlobalContext: 0}
	maps.Copy(reached, highest)
	for context, id := range reached {
		reached[context] = int32(min(int64(max(id, highest[GlobalContext]))+margin, math.MaxInt32))
	}
	return reached
}

// SkipIDs returns records that advance the schema id counters. Afterwards, new schemas in each
// context get ids above used[context].
func (s *State) SkipIDs(used map[string]int32) []Record {
	b := s.NewBatch()
	for _, context := range slices.Sorted(maps.Keys(used)) {
		if used[context] > s.HighestID(context) {
			b.retire(contextID{context, used[context]}, lostGUID)
		}
	}
	return b.records
}

// ReserveUpTo makes sure that future schema ids in a context are higher than id. It returns true if
// id is above all ids known so far, which suggests that schemas were lost.
func (m *Machine) ReserveUpTo(context string, id int32) (wasLost bool) {
	if id <= m.state.HighestID(context) {
		return false
	}
	m.snapshot = nil
	m.state.reserve(contextID{context, id}, lostGUID)
	return true
}
