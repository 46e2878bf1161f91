package subjects

import (
	"iter"
	"math"
	"slices"
	"strings"
)

// Filter chooses versions by whether they are soft-deleted.
type Filter int

// The filters.
const (
	Live Filter = iota
	Deleted
	All
)

// Admits reports whether the filter chooses v.
func (f Filter) Admits(v *Version) bool { return f == All || v.Deleted == (f == Deleted) }

type place struct {
	subject string
	version int32
}

func (v *Version) place() place { return place{v.Subject, v.Number} }

func (p place) less(other place) bool {
	if order := strings.Compare(p.subject, other.subject); order != 0 {
		return order < 0
	}
	return p.version < other.version
}

// after returns the first string that follows a subject.
func after(subject string) string { return subject + "\x00" }

// ceiling returns the first version at or after p, in any subject.
func (s *State) ceiling(p place, f Filter) *Version {
	var live, deleted *Version
	if f != Deleted {
		live = s.live.ceiling(p)
	}
	if f != Live {
		deleted = s.deleted.ceiling(p)
	}
	if live == nil || deleted != nil && deleted.place().less(live.place()) {
		return deleted
	}
	return live
}

// floor returns the last version at or before p, in the subject of p.
func (s *State) floor(p place, f Filter) *Version {
	var live, deleted *Version
	if f != Deleted {
		live = inSubject(s.live.floor(p), p.subject)
	}
	if f != Live {
		deleted = inSubject(s.deleted.floor(p), p.subject)
	}
	if live == nil || deleted != nil && deleted.Number > live.Number {
		return deleted
	}
	return live
}

func inSubject(v *Version, subject string) *Version {
	if v == nil || v.Subject != subject {
		return nil
	}
	return v
}

// Has reports whether a subject has such a version.
func (s *State) Has(subject string, f Filter) bool { return s.Highest(subject, f) != nil }

// Highest returns the version with the highest number, or nil.
func (s *State) Highest(subject string, f Filter) *Version {
	return s.floor(place{subject, math.MaxInt32}, f)
}

// Version returns a version by its number, or nil. Latest is never a deleted one.
func (s *State) Version(subject string, number int32, f Filter) *Version {
	if number == Latest {
		return s.Highest(subject, Live)
	}
	v := s.floor(place{subject, number}, f)
	if v == nil || v.Number != number {
		return nil
	}
	return v
}

// Versions yields the versions of a subject, the oldest first. It seeks anew for each, so that a Machine may change them meanwhile.
func (s *State) Versions(subject string, f Filter) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		v := s.ceiling(place{subject, 0}, f)
		for v != nil && v.Subject == subject && yield(v) && v.Number < math.MaxInt32 {
			v = s.ceiling(place{subject, v.Number + 1}, f)
		}
	}
}

// NewestFirst yields the versions of a subject in the other order.
func (s *State) NewestFirst(subject string, f Filter) iter.Seq[*Version] {
	if f == Live {
		return s.liveNewestFirst(subject)
	}
	return func(yield func(*Version) bool) {
		v := s.Highest(subject, f)
		for v != nil && yield(v) {
			v = s.floor(place{subject, v.Number - 1}, f)
		}
	}
}

// liveNewestFirst does without seeking, because every registration walks these versions.
func (s *State) liveNewestFirst(subject string) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for p, v := range s.live.descend(place{subject, math.MaxInt32}) {
			if p.subject != subject || !yield(v) {
				return
			}
		}
	}
}

// Subjects yields the subjects that have the prefix (see HasPrefix) and such a version, sorted.
func (s *State) Subjects(prefix string, f Filter) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, start := range s.expand(prefix) {
			v := s.ceiling(place{subject: start}, f)
			for v != nil && strings.HasPrefix(v.Subject, start) {
				next := after(v.Subject)
				if prefix != AnyContext && ContextOf(v.Subject) != ContextOf(start) {
					next = afterAllContexts // The other contexts sort into the middle of the default one.
				} else if !yield(v.Subject) {
					return
				}
				v = s.ceiling(place{subject: next}, f)
			}
		}
	}
}

// expand returns the strings with which the subjects of a prefix begin.
func (s *State) expand(prefix string) []string {
	name, isWildcard := strings.CutPrefix(prefix, AnyContext)
	if !isWildcard || name == "" {
		return []string{name}
	}
	starts := s.Contexts()
	for i := range starts {
		starts[i] += name
	}
	slices.Sort(starts)
	return starts
}

// VersionsInScope yields the versions that a change to IMPORT concerns. For the default and the global context these are all.
func (s *State) VersionsInScope(scope string, f Filter) iter.Seq[*Version] {
	if !IsContext(scope) {
		return s.Versions(scope, f)
	}
	if scope == DefaultContext || scope == GlobalContext {
		scope = AnyContext
	}
	return s.VersionsOfEach(s.Subjects(scope, f), f)
}

// VersionsOfEach yields the Versions of one subject after the other.
func (s *State) VersionsOfEach(subjects iter.Seq[string], f Filter) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for subject := range subjects {
			for v := range s.Versions(subject, f) {
				if !yield(v) {
					return
				}
			}
		}
	}
}
