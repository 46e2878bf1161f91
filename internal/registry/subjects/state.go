package subjects

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"
)

// State is a snapshot of the registry's contents. It is immutable, and safe for concurrent use.
type State struct {
	live, deleted table[place, *Version]
	byID          table[idKey, *Version]
	byGUID        table[guidKey, *Version]
	referrers     table[referenceKey, *Version]
	settings      table[entry, *setting]

	// retired maps each schema id that must not be assigned again to the guid of its last schema.
	// The guid is zero if the id appeared only in a record that the registry skipped when it
	// replayed the schemas topic.
	retired table[contextID, *GUID]
	// unrecorded contains the ids that must never be assigned again, until the schemas topic has a
	// record that reserves them.
	unrecorded table[contextID, bool]
	// keys lists the exact record keys under which the schemas topic stores each entry, such as a
	// version or a config. There can be several, because registry implementations serialize the
	// same key differently. An entry is omitted if its key has only ever been written in
	// Confluent's form.
	keys table[entry, []string]
	// unsettled contains the entries, such as schema versions and configs, that must be written to
	// the schemas topic again. Another registry implementation wrote their records, and a replay of
	// those records could give a different result after compaction.
	unsettled table[entry, bool]

	counts Counts
}

// Counts contains statistics about the contents of a State.
type Counts struct {
	Subjects, Versions int // live subjects and versions, excluding soft-deleted versions
	// Schemas is the number of schema ids in use.
	Schemas int
	Skipped int // the number of damaged or unknown records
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

// Counts returns the sizes of the state, in constant time.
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

// OwnConfig is like Config, but ignores inherited configs. It returns false if the scope has no
// config of its own.
func (s *State) OwnConfig(scope string) (Config, bool) {
	if own := s.own(kindConfig, scope); own != nil {
		return own.config, true
	}
	return Config{}, false
}

// Config returns the effective config of a scope, such as a subject. If the scope has no config, it
// falls back to the scope's context, and then to the global config. Fields from different levels
// are not merged.
func (s *State) Config(scope string) Config {
	if nearest := s.nearest(kindConfig, scope); nearest != nil {
		return nearest.config
	}
	return Config{}
}

// OwnMode is like Mode, but ignores inherited modes. It returns false if the scope has no mode of
// its own.
func (s *State) OwnMode(scope string) (Mode, bool) {
	if own := s.own(kindMode, scope); own != nil {
		return own.mode, true
	}
	return "", false
}

// Mode returns the effective mode of a scope, such as a subject. If the scope has no mode, it falls
// back to the scope's context, and then to the global mode.
func (s *State) Mode(scope string) Mode {
	if nearest := s.nearest(kindMode, scope); nearest != nil {
		return nearest.mode
	}
	return ReadWrite
}

// Resolve returns the target of subject if subject is an alias, and otherwise subject itself. It
// does not follow chains of aliases.
func (s *State) Resolve(subject string) string {
	if own := s.own(kindConfig, subject); own != nil && own.alias != "" {
		return own.alias
	}
	return subject
}

// SubjectsWithConfig yields the subjects that match prefix and have their own config.
func (s *State) SubjectsWithConfig(prefix string) iter.Seq[string] {
	return s.subjectsWith(kindConfig, prefix)
}

// SubjectsWithMode yields the subjects that match prefix and have their own mode.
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

// Contexts returns the default context and all contexts with a CONTEXT record or a schema, sorted
// by name.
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
