package subjects

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"
)

// State is the registry after some record. It is immutable, and safe for concurrent use.
type State struct {
	live, deleted table[place, *Version]
	byID          table[idKey, *Version]
	byGUID        table[guidKey, *Version]
	referrers     table[referenceKey, *Version]
	settings      table[entry, *setting]

	// retired has the ids that have lost their last version. The guid is zero if the id is known only from a damaged record.
	retired table[contextID, *GUID]
	// unrecorded are the retired ids that no record retires yet.
	unrecorded table[contextID, bool]
	// keys has all keys under which the log has a value of an entry. Entries that only ever had their standard key are left out.
	keys table[entry, []string]
	// unsettled are the entries that compaction could change, because of what others have written.
	unsettled table[entry, bool]

	counts Counts
}

// Counts are the sizes of a State.
type Counts struct {
	Subjects, Versions int // without the soft-deleted ones
	Schemas            int // ids that resolve
	Skipped            int // damaged and unknown records
}

func newState() *State {
	return &State{
		live:       newTable[place, *Version](place.less),
		deleted:    newTable[place, *Version](place.less),
		byID:       newTable[idKey, *Version](idKey.less),
		byGUID:     newTable[guidKey, *Version](guidKey.less),
		referrers:  newTable[referenceKey, *Version](referenceKey.less),
		settings:   newTable[entry, *setting](entry.less),
		retired:    newTable[contextID, *GUID](contextID.less),
		unrecorded: newTable[contextID, bool](contextID.less),
		keys:       newTable[entry, []string](entry.less),
		unsettled:  newTable[entry, bool](entry.less),
	}
}

func (s *State) clone() *State {
	return &State{
		live:       s.live.clone(),
		deleted:    s.deleted.clone(),
		byID:       s.byID.clone(),
		byGUID:     s.byGUID.clone(),
		referrers:  s.referrers.clone(),
		settings:   s.settings.clone(),
		retired:    s.retired.clone(),
		unrecorded: s.unrecorded.clone(),
		keys:       s.keys.clone(),
		unsettled:  s.unsettled.clone(),
		counts:     s.counts,
	}
}

// Counts takes constant time.
func (s *State) Counts() Counts {
	counts := s.counts
	counts.Versions = s.live.len()
	return counts
}

func (s *State) has(e entry) bool {
	if e.kind == kindSchema {
		return s.Version(e.scope, e.version, All) != nil
	}
	return s.settings.get(e) != nil
}

func (s *State) own(kind, scope string) *setting {
	return s.settings.get(entry{kind: kind, scope: scope})
}

func (s *State) nearest(kind, scope string) *setting {
	return cmp.Or(s.own(kind, scope), s.own(kind, ContextOf(scope)), s.own(kind, GlobalContext))
}

// OwnConfig returns the config that was set for exactly this scope.
func (s *State) OwnConfig(scope string) (Config, bool) {
	if own := s.own(kindConfig, scope); own != nil {
		return own.config, true
	}
	return Config{}, false
}

// Config returns the config of the scope, or else of its context, or else the global one. Their fields are not mixed.
func (s *State) Config(scope string) Config {
	if nearest := s.nearest(kindConfig, scope); nearest != nil {
		return nearest.config
	}
	return Config{}
}

// OwnMode returns the mode that was set for exactly this scope.
func (s *State) OwnMode(scope string) (Mode, bool) {
	if own := s.own(kindMode, scope); own != nil {
		return own.mode, true
	}
	return "", false
}

// Mode returns the mode of the scope, or else of its context, or else the global one.
func (s *State) Mode(scope string) Mode {
	if nearest := s.nearest(kindMode, scope); nearest != nil {
		return nearest.mode
	}
	return ReadWrite
}

// Resolve returns the subject for which an alias stands, and any other subject as it is. It follows only one alias.
func (s *State) Resolve(subject string) string {
	if own := s.own(kindConfig, subject); own != nil && own.alias != "" {
		return own.alias
	}
	return subject
}

// SubjectsWithConfig yields the subjects with a prefix that have a config of their own.
func (s *State) SubjectsWithConfig(prefix string) iter.Seq[string] {
	return s.subjectsWith(kindConfig, prefix)
}

// SubjectsWithMode yields the subjects with a prefix that have a mode of their own.
func (s *State) SubjectsWithMode(prefix string) iter.Seq[string] {
	return s.subjectsWith(kindMode, prefix)
}

func (s *State) subjectsWith(kind, prefix string) iter.Seq[string] {
	start := prefix
	if strings.HasPrefix(prefix, AnyContext) {
		start = ""
	}
	return func(yield func(string) bool) {
		for e := range s.settings.ascend(entry{kind: kind, scope: start}) {
			if e.kind != kind || !strings.HasPrefix(e.scope, start) {
				return
			}
			if !IsContext(e.scope) && HasPrefix(e.scope, prefix) && !yield(e.scope) {
				return
			}
		}
	}
}

// Contexts returns the default context and those that have a record or a schema, in the order of their names.
func (s *State) Contexts() []string {
	contexts := []string{DefaultContext}
	for {
		v := s.byID.ceiling(idKey{subject: endOf(contexts[len(contexts)-1]), id: math.MaxInt32})
		if v == nil {
			break
		}
		contexts = append(contexts, ContextOf(v.Subject))
	}
	for e := range s.settings.ascend(entry{kind: kindContext}) {
		if e.kind != kindContext {
			break
		}
		contexts = append(contexts, e.scope)
	}
	slices.SortFunc(contexts, func(a, b string) int { return strings.Compare(ContextName(a), ContextName(b)) })
	return slices.Compact(contexts)
}
