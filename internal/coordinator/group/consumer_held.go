package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// A heartbeat whose regular expression is new or stale is held while a job resolves it, and only then decided. So the answer has the
// new topics, and an expression is refused before anything has changed. A heartbeat waits for one short job. If that is not enough for
// a new expression or for the permissions, it waits for one long job too. The rest of the matching goes on without it.
//
// Later heartbeats of the same member wait behind it, and so do all joins and leaves of the group, which must keep their order when a
// static member is replaced. The jobs of a group run one after the other. Other heartbeats that need no job are answered at once.

// maxHeldHeartbeats limits the heartbeats of one group that wait. Further heartbeats are refused, and their clients retry.
const maxHeldHeartbeats = 10_000

// regexWork is what a machine has to do for regular expressions.
type regexWork struct {
	held   map[string][]*heldHeartbeat // by group, which may not exist yet; a job is on its way for the first of each
	heldOf map[memberName]int          // counts them

	// A shard has at most two long jobs for all expressions, so any number of costly ones delays other jobs only a little.
	heartbeats jobLine // for held heartbeats
	scans      jobLine

	sweeper sweeper
}

type memberName struct{ group, member string }

type heldHeartbeat struct {
	token   coordinator.Token
	caller  Caller
	request *kmsg.ConsumerGroupHeartbeatRequest
}

// holdHeartbeat reports whether a heartbeat must wait. Then it is answered later.
func (m *Machine) holdHeartbeat(h heldHeartbeat) bool {
	id := h.request.Group
	queue := m.regexWork.held[id]
	mayOvertake := h.request.MemberEpoch > joinEpoch && !m.isHeld(id, h.request.MemberID)
	if (len(queue) == 0 || mayOvertake) && m.resolutionFor(&h) == nil {
		return false
	}
	if len(queue) >= maxHeldHeartbeats {
		m.out.ReplyNow(h.token, withWork{Response: Response(h.request, kerr.CoordinatorLoadInProgress)})
		return true
	}
	if m.regexWork.held == nil {
		m.regexWork.held = map[string][]*heldHeartbeat{}
		m.regexWork.heldOf = map[memberName]int{}
	}
	m.regexWork.countHeld(&h, 1)
	m.regexWork.held[id] = append(queue, new(h))
	if len(queue) == 0 {
		m.resolveFirst(id)
	}
	return true
}

func (w *regexWork) countHeld(h *heldHeartbeat, by int) {
	name := memberName{group: h.request.Group, member: h.request.MemberID}
	n := w.heldOf[name] + by
	put(w.heldOf, name, n, n == 0)
}

// isHeld reports whether a heartbeat of a member waits.
func (m *Machine) isHeld(group, member string) bool {
	return m.regexWork.heldOf[memberName{group: group, member: member}] > 0
}

// resolveFirst starts the job of a group's first held heartbeat. One that needs no job gets an empty one, so that each heartbeat is a
// decision of its own.
func (m *Machine) resolveFirst(group string) {
	h := m.regexWork.held[group][0]
	r := m.resolutionFor(h)
	if r == nil {
		r = &resolution{heartbeat: *h}
	}
	m.start(r.shortJobCost(), r.run)
	if r.advances && r.matching.version != 0 {
		m.startSweep()
	}
}

// resolution is the input of the job of a held heartbeat, and then its outcome.
type resolution struct {
	heartbeat heldHeartbeat
	cluster   Cluster
	long      bool // it is the second job
	isNew     bool // the group does not have the expression
	advances  bool // the job matches topics; no scan of the expression runs meanwhile

	matching matching   // without a regex there is nothing to do
	view     *regexView // the member's, or an empty one

	unfinished bool  // a short job was not enough
	err        error // the expression is refused
}

// resolutionFor returns what a job must do before a heartbeat can be decided, or nil.
func (m *Machine) resolutionFor(h *heldHeartbeat) *resolution {
	req := h.request
	g, _ := m.find(req.Group, Consumer)
	var mb *epochMember
	if g != nil {
		mb = g.members[req.MemberID]
	}
	if req.MemberEpoch < joinEpoch || req.MemberEpoch > joinEpoch && mb == nil {
		return nil // it leaves, or is refused
	}
	regex := orEmpty(req.SubscribedTopicRegex)
	if req.SubscribedTopicRegex == nil && req.MemberEpoch != joinEpoch {
		regex = mb.regex
	}
	if regex == "" {
		return nil
	}

	var x matching
	advances := true
	switch {
	case g == nil || g.patterns[regex] == 0:
		x = matching{regex: regex, found: &topicList{}}
	case g.soft.expressions[regex] == nil:
		x = matching{regex: regex, accepted: true, found: &topicList{g.topicsOfRegex(regex)}}
	default:
		e := g.soft.expressions[regex]
		x = e.matching
		advances = !e.scanning && e.version != m.cluster.TopicsVersion
	}
	view := m.viewOf(mb, regex, h.caller)
	if !advances && view.of == x.found {
		return nil
	}
	return &resolution{heartbeat: *h, cluster: *m.cluster, isNew: !x.accepted, advances: advances, matching: x, view: view}
}

// viewOf returns a member's view if the permissions in it still hold, and otherwise an empty one. mb may be nil. A member that
// returns to an expression starts anew: the group may have dropped the topics that only this member may describe.
//
// The authorizer gets a change of the ACLs before the Cluster does. So a job never finds older ACLs than the version of its view.
func (m *Machine) viewOf(mb *epochMember, regex string, c Caller) *regexView {
	now := access{principal: c.Principal, host: c.ClientHost, version: m.cluster.AccessVersion}
	if mb != nil && mb.regex == regex && mb.view != nil {
		v := mb.view
		if v.regex == regex && v.access == now && m.now-v.checkedMs < m.cluster.RegexRefreshMs {
			return v
		}
	}
	return &regexView{regex: regex, access: now, checkedMs: m.now, of: &topicList{}}
}

// shortJobCost estimates the cost of the first job. So one for a new topic goes before those for new expressions.
func (r *resolution) shortJobCost() int64 {
	if r.matching.regex == "" {
		return 1
	}
	steps := 0
	if r.view.of != r.matching.found {
		steps = len(r.matching.found.names) * stepsPerACL
	}
	if r.advances {
		changed, known := r.cluster.Changes.Since(r.matching.version)
		if known && r.matching.program != nil {
			steps += len(changed) * (500 + 10*r.matching.program.Size())
		} else {
			steps += shortJobSteps
		}
	}
	return int64(min(steps, shortJobSteps) / stepsPerJobCost)
}

// run is the job. It works on a copy.
func (r resolution) run(ctx context.Context) outcome {
	if r.matching.regex == "" {
		return &r
	}
	if r.advances {
		r.matching, r.err = r.matching.advance(ctx, &r.cluster, r.long)
	}
	r.unfinished = r.err == nil && r.isNew && r.matching.version == 0 && !r.long
	if r.err != nil || r.unfinished {
		return &r
	}
	if view, ok := r.view.with(r.matching.found, r.heartbeat.caller.Sees, r.long); ok {
		r.view = view
	} else {
		r.unfinished = true
	}
	return &r
}

// apply decides the heartbeat. That checks all about the group and the member again, since they may have gone meanwhile.
func (r *resolution) apply(m *Machine) {
	work := &m.regexWork
	group := r.heartbeat.request.Group
	if r.matching.regex == "" && m.resolutionFor(&r.heartbeat) != nil {
		m.resolveFirst(group) // it needs a job now, although it did not before
		return
	}
	if r.unfinished {
		r.long = true
		work.heartbeats.add(func() bool {
			m.start(longJobSteps/stepsPerJobCost, r.run)
			return true
		})
		return
	}
	if r.long {
		work.heartbeats.finished()
	}
	work.countHeld(&r.heartbeat, -1)
	m.answerConsumer(r.heartbeat, r)

	queue := work.held[group]
	if len(queue) == 1 {
		delete(work.held, group)
		return
	}
	queue[0] = nil
	work.held[group] = queue[1:]
	m.resolveFirst(group)
}

// jobLine starts jobs one after the other.
type jobLine struct {
	running bool
	waiting []func() bool
}

// add calls start when it is its turn. start reports whether it has started a job, whose outcome must then call finished.
func (l *jobLine) add(start func() bool) {
	l.waiting = append(l.waiting, start)
	if !l.running {
		l.finished()
	}
}

// finished starts the next job.
func (l *jobLine) finished() {
	l.running = false
	for !l.running && len(l.waiting) > 0 {
		start := l.waiting[0]
		l.waiting[0] = nil
		l.waiting = l.waiting[1:]
		l.running = start()
	}
}
