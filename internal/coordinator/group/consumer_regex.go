package group

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/base/pattern"
	"gregor/internal/coordinator/records"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A regular expression becomes a subscription in three steps:
//
//  1. All topics that match it are listed (type expression). The list is valid until the cluster's
//     TopicsVersion changes.
//  2. For each member, the matching topics that it has no permission to describe are listed (type
//     regexView). These topics are hidden from the member. The list is valid until AccessVersion
//     changes.
//  3. The group stores the topics that at least one member may describe. Each member subscribes to
//     the stored topics that are not hidden from it.
//
// Background jobs compute the first two steps. Each result records the versions of its inputs, and
// each heartbeat compares them with the current versions. So no change is missed. If a change
// happens during a job, or a result is dropped or lost in a failover, the next heartbeat notices.
//
// A topic that was stored for member A can enter the target assignment of member B before B's
// permission is checked. B still does not receive it. Only B's own heartbeat changes its current
// assignment, and that heartbeat waits until B's permission is checked for all stored topics.

// expression is the in-memory state of a regular expression that members of a group subscribe to.
// It is rebuilt after a failover.
type expression struct {
	matching
	scanning   bool // background jobs are matching topics; heartbeats do not wait for them
	restricted bool // at least one member was denied a matching topic
	index      int  // index in sweeper.expressions
}

// hiddenTopics returns the topics that match the member's regular expression, but that the member
// is not allowed to describe. The result is sorted.
func (mb *epochMember) hiddenTopics() []string {
	if mb.view == nil || mb.view.regex != mb.regex {
		return nil
	}
	return mb.view.hidden
}

// regexFailure converts an error of package pattern, for an invalid or too costly expression, into
// the error for the client.
func regexFailure(regex string, err error) *failure {
	if _, ok := errors.AsType[*pattern.LimitError](err); ok {
		return fail(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%.200s` is too costly for the broker: %v.", regex, err)
	}
	return fail(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %v.", regex, err)
}

// useResolution stores the result of a background job: the topics that match a member's regex, and
// which of them the member may describe. It reports whether any member's subscription has changed.
// Call it only after the member's heartbeat has been accepted.
func (m *Machine) useResolution(g *epochGroup, mb *epochMember, r *resolution) bool {
	e := g.soft.expressions[mb.regex]
	if e == nil {
		e = &expression{matching: r.matching}
		if g.soft.expressions == nil {
			g.soft.expressions = map[string]*expression{}
		}
		g.soft.expressions[mb.regex] = e
		m.regexWork.sweeper.add(e)
	}
	if r.advances {
		e.matching = r.matching
	}
	if !e.scanning && (e.scan != nil || r.advances && e.version != r.cluster.TopicsVersion) {
		e.scanning = true
		m.scanLater(g, e)
	}

	hiddenBefore := mb.hiddenTopics()
	mb.view = r.view
	// Update the group's list of topics that match the regular expression. A topic that this member
	// may not describe stays in the list if another member may describe it.
	hidden := commonNames(r.view.hidden, g.topicsOfRegex(mb.regex))
	forOthers := namesWithout(hidden, g.hiddenFromAll(mb.regex, hidden))
	changed := m.storeRegex(g, e, unitedNames(namesWithout(r.view.checked.names, r.view.hidden), forOthers))
	e.restricted = e.restricted || len(r.view.hidden) > 0
	return changed || !slices.Equal(forOthers, commonNames(hiddenBefore, g.topicsOfRegex(mb.regex)))
}

// hiddenFromAll filters topics down to those that no subscriber of regex may describe. A subscriber
// whose permission has not been checked yet counts as allowed.
func (g *epochGroup) hiddenFromAll(regex string, topics []string) []string {
	for _, mb := range g.members {
		if len(topics) == 0 {
			break
		}
		if mb.regex == regex {
			topics = commonNames(topics, mb.hiddenTopics())
		}
	}
	return topics
}

// storeRegex writes the group's list of topics that match the regular expression e, and reports
// whether the list has changed.
func (m *Machine) storeRegex(g *epochGroup, e *expression, topics []string) bool {
	before := g.topicsOfRegex(e.regex)
	isStored := g.regexes[e.regex] != nil
	m.noteFits(g.id, "regex ", e.regex)
	if slices.Equal(before, topics) && (isStored || e.version == 0) {
		return false
	}
	r := &records.ConsumerRegex{Group: g.id, Regex: e.regex, Topics: topics, Version: e.version, TimestampMs: m.wallMs}
	if !m.fits(r) {
		m.logger.Error("the topics of a regular expression do not fit into a record, so the group gets no new ones; raise the limit",
			"group", g.id, "regex", e.regex, "topics", len(topics), "setting", "max.message.bytes of "+ident.OffsetsTopic)
		m.noteOversized(oversizedKey{g.id, "regex " + e.regex},
			"the topics of a regular expression do not fit into a record, so it gets no new ones",
			func() bool { return m.hasMembers(g) && g.soft.expressions[e.regex] != nil })
		r.Topics = commonNames(before, topics)
		if len(r.Topics) == len(before) {
			return false
		}
	}
	m.write(r)
	return true
}

// scanLater queues a background job that continues to match topic names against the regular
// expression e. The expressions of all groups in this coordinator partition take turns, one job
// each.
func (m *Machine) scanLater(g *epochGroup, e *expression) {
	m.regexWork.scans.add(func() bool {
		if m.epochGroups[g.id] != g || g.soft.expressions[e.regex] != e {
			return false
		}
		before := e.matching
		cluster := *m.cluster
		m.startJob(longJobSteps/stepsPerJobCost, func(ctx context.Context) outcome {
			after, _ := before.advance(ctx, &cluster, true) // cannot fail for an accepted expression
			return &scanned{group: g, expression: e, matching: after}
		})
		return true
	})
}

// scanned is the result of a background job that has matched topic names against a regular
// expression. The group stores the matching topics at the members' next heartbeats.
type scanned struct {
	group      *epochGroup
	expression *expression
	matching   matching
}

func (s *scanned) apply(m *Machine) {
	s.expression.matching = s.matching // harmless if the group has dropped the expression
	s.expression.scanning = s.matching.scan != nil
	if s.expression.scanning {
		m.scanLater(s.group, s.expression)
	}
	m.regexWork.scans.finished()
}

// dropUnusedRegexes removes the regular expressions that no member subscribes to any more. From the
// other expressions it removes the topics that no remaining subscriber may describe. The caller
// must raise the group epoch.
func (m *Machine) dropUnusedRegexes(g *epochGroup) {
	var unused, restricted []string
	for regex := range g.regexes {
		if g.patterns[regex] == 0 {
			unused = append(unused, regex)
		}
	}
	for regex, e := range g.soft.expressions {
		if g.patterns[regex] == 0 {
			unused = append(unused, regex)
		} else if e.restricted && g.regexes[regex] != nil {
			restricted = append(restricted, regex)
		}
	}
	for _, regex := range sortedSet(unused) {
		if g.regexes[regex] != nil {
			m.erase(&records.ConsumerRegex{Group: g.id, Regex: regex})
		}
		if e := g.soft.expressions[regex]; e != nil {
			m.regexWork.sweeper.remove(e)
			delete(g.soft.expressions, regex)
		}
	}
	for _, regex := range sortedSet(restricted) {
		topics := g.topicsOfRegex(regex)
		m.storeRegex(g, g.soft.expressions[regex], namesWithout(topics, g.hiddenFromAll(regex, topics)))
	}
}
