package subjects

import (
	"iter"
	"math"
	"slices"
	"strings"
)

// Filter selects versions by whether they are soft-deleted.
type Filter int

// The filters select the versions that are not deleted, the soft-deleted versions, or both.
const (
	Live Filter = iota
	Deleted
	All
)

// Admits reports whether v matches the filter.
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

// after returns the smallest string that sorts after subject.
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

// Has reports whether a subject has a version that matches f.
func (s *State) Has(subject string, f Filter) bool { return s.Highest(subject, f) != nil }

// Highest returns the version with the highest number, or nil.
func (s *State) Highest(subject string, f Filter) *Version {
	return s.floor(place{subject, math.MaxInt32}, f)
}

// Version returns the version of a subject with the given number, or nil. For Latest it returns the
// highest live version, regardless of f.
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

// Versions yields the versions of a subject, oldest first. The loop body may modify the state,
// because each version is looked up separately.
func (s *State) Versions(subject string, f Filter) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		v := s.ceiling(place{subject, 0}, f)
		for v != nil && v.Subject == subject && yield(v) && v.Number < math.MaxInt32 {
			v = s.ceiling(place{subject, v.Number + 1}, f)
		}
	}
}

// NewestFirst is like Versions, but yields the newest version first.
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

// liveNewestFirst implements NewestFirst for the versions that are not deleted. Every schema
// registration calls it, so for speed it walks the tree once instead of looking up each version.
func (s *State) liveNewestFirst(subject string) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for p, v := range s.live.descend(place{subject, math.MaxInt32}) {
			if p.subject != subject || !yield(v) {
				return
			}
		}
	}
}

// Subjects yields, in sorted order, the subjects that match prefix (see HasPrefix) and have a
// version that matches f.
func (s *State) Subjects(prefix string, f Filter) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, start := range s.expand(prefix) {
			v := s.ceiling(place{subject: start}, f)
			for v != nil && strings.HasPrefix(v.Subject, start) {
				next := after(v.Subject)
				if prefix != AnyContext && ContextOf(v.Subject) != ContextOf(start) {
					// Skip the subjects of other contexts, whose names sort between the subjects of
					// the default context.
					next = afterAllContexts
				} else if !yield(v.Subject) {
					return
				}
				v = s.ceiling(place{subject: next}, f)
			}
		}
	}
}

// expand converts a subject prefix that may begin with AnyContext to a sorted list of literal
// prefixes.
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

// VersionsInScope yields the versions that are affected when a subject or context is switched to
// IMPORT mode. The scope argument names that subject or context. The default and the global context
// include the versions of all contexts.
func (s *State) VersionsInScope(scope string, f Filter) iter.Seq[*Version] {
	if !IsContext(scope) {
		return s.Versions(scope, f)
	}
	if scope == DefaultContext || scope == GlobalContext {
		scope = AnyContext
	}
	return s.VersionsOfEach(s.Subjects(scope, f), f)
}

// VersionsOfEach yields the versions of each of the subjects in turn.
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
