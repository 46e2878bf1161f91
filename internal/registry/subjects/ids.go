package subjects

import (
	"encoding/binary"
	"iter"
	"math"

	"gregor/internal/registry/framing"
)

type contextID struct {
	context string
	id      int32
}

func (v *Version) contextID() contextID { return contextID{ContextOf(v.Subject), v.ID} }

func (c contextID) less(other contextID) bool {
	if c.context != other.context {
		return c.context < other.context
	}
	return c.id < other.id
}

// rank orders the versions of a subject that have the same schema: live before soft-deleted, and
// then newest first.
type rank uint32

func (v *Version) rank() rank {
	r := rank(math.MaxInt32 - v.Number)
	if v.Deleted {
		r += math.MaxInt32
	}
	return r
}

// idKey is the key of State.byID, the index from schema ids to the versions that use them. Keys
// sort by context, then id, then subject. Within a subject, live versions come before soft-deleted
// ones, and newer before older.
//
// To find all uses of an id in a context, start at a key whose subject field is just the context.
// That key sorts before all of them.
type idKey struct {
	subject string
	id      int32
	rank    rank
}

func (v *Version) idKey() idKey { return idKey{v.Subject, v.ID, v.rank()} }

func (k idKey) less(other idKey) bool {
	context, otherContext := ContextOf(k.subject), ContextOf(other.subject)
	switch {
	case context != otherContext:
		return context < otherContext
	case k.id != other.id:
		return k.id < other.id
	case k.subject != other.subject:
		return k.subject < other.subject
	}
	return k.rank < other.rank
}

// guidKey is the key of State.byGUID. It sorts by guid, context and subject. Within a subject, live
// versions come before soft-deleted ones, and newer before older.
type guidKey struct {
	high, low uint64
	// This field identifies the subject and the version. Its schema id is always 0.
	use idKey
}

func (g GUID) key(scope string, r rank) guidKey {
	return guidKey{binary.BigEndian.Uint64(g[:]), binary.BigEndian.Uint64(g[8:]), idKey{subject: scope, rank: r}}
}

func (v *Version) guidKey() guidKey { return v.GUID.key(v.Subject, v.rank()) }

func (k guidKey) less(other guidKey) bool {
	switch {
	case k.high != other.high:
		return k.high < other.high
	case k.low != other.low:
		return k.low < other.low
	}
	return k.use.less(other.use)
}

type referenceKey struct {
	target   place
	referrer idKey
}

func (v *Version) referenceKey(r Reference) referenceKey {
	return referenceKey{place{Qualify(r.Subject, v.Subject), r.Version}, v.idKey()}
}

func (k referenceKey) less(other referenceKey) bool {
	if k.target != other.target {
		return k.target.less(other.target)
	}
	return k.referrer.less(other.referrer)
}

func (v *Version) isIn(scope string) bool { return v.Subject == scope || ContextOf(v.Subject) == scope }

// Uses yields the versions in a subject or context that have the given schema id, sorted by
// subject. Within a subject, live versions come before soft-deleted ones, and newer before older.
func (s *State) Uses(scope string, id int32) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for _, v := range s.byID.ascend(idKey{subject: scope, id: id}) {
			if v.ID != id || !v.isIn(scope) || !yield(v) {
				return
			}
		}
	}
}

// FirstUse is like [State.Uses], but returns only the first version, or nil.
func (s *State) FirstUse(scope string, id int32) *Version {
	v := s.byID.ceiling(idKey{subject: scope, id: id})
	if v == nil || v.ID != id || !v.isIn(scope) {
		return nil
	}
	return v
}

// UsesOfGUID is like Uses, but looks up a guid.
func (s *State) UsesOfGUID(scope string, guid GUID) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for _, v := range s.byGUID.ascend(guid.key(scope, 0)) {
			if v.GUID != guid || !v.isIn(scope) || !yield(v) {
				return
			}
		}
	}
}

// FirstUseOfGUID returns the first version that UsesOfGUID would yield, or nil.
func (s *State) FirstUseOfGUID(scope string, guid GUID) *Version {
	v := s.byGUID.ceiling(guid.key(scope, 0))
	if v == nil || v.GUID != guid || !v.isIn(scope) {
		return nil
	}
	return v
}

// ContextsOfGUID yields the contexts that contain a schema with the guid, starting with the default
// context.
func (s *State) ContextsOfGUID(guid GUID) iter.Seq[string] {
	return func(yield func(string) bool) {
		v := s.byGUID.ceiling(guid.key(DefaultContext, 0))
		for v != nil && v.GUID == guid && yield(ContextOf(v.Subject)) {
			v = s.byGUID.ceiling(guid.key(endOf(ContextOf(v.Subject)), 0))
		}
	}
}

// endOf returns a name that sorts after all subjects of a context. Subjects are valid UTF-8, which
// never contains the byte 0xFF.
func endOf(context string) string { return context + "\xff" }

// Registered reports whether the subject, or its target if it is an alias, has a version with the
// given id or guid. Soft-deleted versions count, because consumers can still resolve them. It does
// not allocate.
func (s *State) Registered(subject string, name framing.Name) bool {
	subject = s.Resolve(subject)
	if name.IsGUID {
		return inSubject(s.FirstUseOfGUID(subject, name.GUID), subject) != nil
	}
	return inSubject(s.FirstUse(subject, name.ID), subject) != nil
}

// Referrers yields the versions that refer directly to target, sorted by context and id.
func (s *State) Referrers(target *Version, f Filter) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for key, v := range s.referrers.ascend(referenceKey{target: target.place()}) {
			if key.target != target.place() || f.Admits(v) && !yield(v) {
				return
			}
		}
	}
}

// Retired reports whether a schema id is retired, and returns the guid of the schema that had it.
// The registry never generates a retired id again, but an imported schema may have taken it.
func (s *State) Retired(context string, id int32) (GUID, bool) {
	if guid := s.retired.get(contextID{context, id}); guid != nil {
		return *guid, true
	}
	return GUID{}, false
}

// HighestID returns the highest id that is in use or retired in a context, or 0.
func (s *State) HighestID(context string) (highest int32) {
	if v := s.byID.floor(idKey{subject: endOf(context), id: math.MaxInt32}); v != nil && v.isIn(context) {
		highest = v.ID
	}
	for retired := range s.retired.descend(contextID{context, math.MaxInt32}) {
		if retired.context != context || retired.id <= highest {
			break
		}
		highest = retired.id
	}
	return highest
}
