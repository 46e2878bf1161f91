package group

import (
	"errors"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/records"
)

// minRegexAgeMs limits how often a regular expression is matched against all topics while topics come and go.
const minRegexAgeMs = 1000

// checkRegex checks a subscription. The protocol asks for the syntax of RE2, which is Go's.
func checkRegex(regex string) *failure {
	if regex == "" {
		return nil
	}
	_, err := syntax.Parse(regex, syntax.Perl)
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		return fail(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %s.", regex, e.Code)
	}
	return nil
}

// resolveRegex finds the topics of a regular expression that the caller may describe, if the stored ones may be stale. It reports whether
// they have changed.
func (m *Machine) resolveRegex(g *epochGroup, regex string, c Caller) bool {
	if regex == "" {
		return false
	}
	old := g.regexes[regex]
	if at, known := g.soft.resolved[regex]; known {
		if age := m.now - at.ms; age < minRegexAgeMs || at.version == m.cluster.TopicsVersion+m.cluster.AccessVersion && age < m.cluster.RegexRefreshMs {
			return false
		}
	} else if g.soft.resolved == nil {
		g.soft.resolved = map[string]resolution{}
	}
	g.soft.resolved[regex] = resolution{m.cluster.TopicsVersion + m.cluster.AccessVersion, m.now}
	r := &records.ConsumerRegex{Group: g.id, Regex: regex, Topics: m.match(regex, c), Version: m.cluster.TopicsVersion, TimestampMs: m.wallMs}
	switch {
	case old != nil && slices.Equal(old.Topics, r.Topics):
		return false
	case !m.fits(r):
		m.logger.Error("the topics of a regular expression do not fit into a record, so the group does not get them; raise the limit",
			"group", g.id, "regex", regex, "topics", len(r.Topics), "setting", "max.message.bytes of "+Topic)
		return false
	}
	m.write(r)
	return true
}

// resolution says when a regular expression was last resolved.
type resolution struct{ version, ms int64 }

// match returns the sorted names that a regular expression matches as a whole.
func (m *Machine) match(regex string, c Caller) (names []string) {
	re, err := regexp.Compile(regex)
	if err != nil {
		return nil // only in a log of another broker
	}
	re.Longest()
	for t := range m.cluster.Topics.Topics() {
		if re.FindString(t.Name) == t.Name && (c.Sees == nil || c.Sees(t.Name)) {
			names = append(names, t.Name)
		}
	}
	return sortedSet(names)
}

func (m *Machine) dropUnusedRegexes(g *epochGroup) {
	for _, regex := range slices.Sorted(maps.Keys(g.regexes)) {
		if g.patterns[regex] == 0 {
			m.erase(&records.ConsumerRegex{Group: g.id, Regex: regex})
			delete(g.soft.resolved, regex)
		}
	}
}
