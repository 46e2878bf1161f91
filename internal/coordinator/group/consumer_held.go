package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// A consumer can subscribe with a regular expression. If the expression is new, or its matches are
// stale, the coordinator delays ("holds") the heartbeat while a job outside the event loop finds
// the matching topics. The response can then include those topics, and an invalid expression is
// refused before the group has changed.
//
// The first job has a small work budget. If that is not enough for a new expression or for the
// permission checks, the heartbeat waits for a second job with a large budget. Any matching that
// still remains continues in the background. The jobs of a group run one at a time.
//
// Two kinds of heartbeats queue behind a held one even if they need no job:
//   - Later heartbeats of the same member.
//   - All joins and leaves of the group, whose order matters when a static member is replaced.

// maxHeldHeartbeats limits how many heartbeats of one group may wait for regular expressions to be
// resolved. Further heartbeats are refused, and their clients retry.
const maxHeldHeartbeats = 10_000

// regexWork tracks the background jobs that match subscriptions by regular expression against the
// topic names, and the heartbeats that wait for them.
type regexWork struct {
	// held maps a group id to the heartbeats that wait for a regular expression to be matched
	// against the topic names. The group need not exist yet. Only the first heartbeat of each queue
	// has a background job.
	held map[string][]*heldHeartbeat
	// heldOf counts the waiting heartbeats of each member.
	heldOf map[memberName]int

	// These two queues run the expensive regular expression jobs: one for waiting heartbeats, and
	// one for background scans of the topics. Each runs one job at a time, so costly expressions
	// cannot crowd out the coordinator's other jobs.
	heartbeats serialJobs
	scans      serialJobs

	sweeper sweeper
}

type memberName struct{ group, member string }

type heldHeartbeat struct {
	token   coordinator.Token
	caller  Caller
	request *kmsg.ConsumerGroupHeartbeatRequest
}

// holdHeartbeat queues a heartbeat if it must wait for a regular expression to be matched against
// the topic names. If the group's queue is full, it answers COORDINATOR_LOAD_IN_PROGRESS. If the
// heartbeat need not wait, holdHeartbeat returns false, and the caller must answer it.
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

// isHeld reports whether a heartbeat of the member is queued, waiting for a regular expression to
// be resolved.
func (m *Machine) isHeld(group, member string) bool {
	return m.regexWork.heldOf[memberName{group: group, member: member}] > 0
}

// resolveFirst starts a background job for the first waiting heartbeat of a group, to match its
// regular expression against the topic names. It starts the job even if there is nothing to match,
// so that the event loop handles only one heartbeat per event.
func (m *Machine) resolveFirst(group string) {
	h := m.regexWork.held[group][0]
	r := m.resolutionFor(h)
	if r == nil {
		r = &resolution{heartbeat: *h}
	}
	m.startJob(r.shortJobCost(), r.run)
	if r.advances && r.matching.version != 0 {
		m.startSweep()
	}
}

// resolution holds the input and the result of a background job that matches a heartbeat's regular
// expression against the topic names. The heartbeat is answered after the job.
type resolution struct {
	heartbeat heldHeartbeat
	cluster   Cluster
	// long is set if the first attempt to resolve the regular expression ran out of its work
	// budget. This second attempt gets a larger budget.
	long  bool
	isNew bool // no member subscribes to the expression yet
	// advances is set if the job must match topic names against the expression. It is false if the
	// matches are up to date, or a background scan is already updating them.
	advances bool

	matching matching   // the job does nothing if matching.regex is empty
	view     *regexView // the member's permissions for the matched topics

	// unfinished is set if the first, short attempt has used up its work budget. A job with a
	// larger budget must follow.
	unfinished bool
	err        error // why the expression is refused
}

// resolutionFor prepares a background job that matches a heartbeat's regular expression against the
// topic names. It returns nil if the heartbeat can be answered without one.
func (m *Machine) resolutionFor(h *heldHeartbeat) *resolution {
	req := h.request
	g, _ := m.find(req.Group, Consumer)
	var mb *epochMember
	if g != nil {
		mb = g.members[req.MemberID]
	}
	if req.MemberEpoch < joinEpoch || req.MemberEpoch > joinEpoch && mb == nil {
		return nil // the member is leaving, or is unknown and will be refused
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
	if !advances && view.checked == x.found {
		return nil
	}
	return &resolution{heartbeat: *h, cluster: *m.cluster, isNew: !x.accepted, advances: advances, matching: x, view: view}
}

// viewOf returns a member's cached Describe permissions for the topics that match regex. It returns
// an empty cache in these cases:
//   - mb is nil.
//   - The cache is outdated.
//   - The member is switching back to an expression that it used earlier. Since then, the group may
//     have dropped the topics that only this member may describe.
//
// The cache is valid for one Cluster.AccessVersion. That version changes only after the authorizer
// has applied an ACL change, so a revoked permission is never cached under the new version.
func (m *Machine) viewOf(mb *epochMember, regex string, c Caller) *regexView {
	now := access{principal: c.Principal, host: c.ClientHost, version: m.cluster.AccessVersion}
	if mb != nil && mb.regex == regex && mb.view != nil {
		v := mb.view
		if v.regex == regex && v.access == now && m.now-v.checkedMs < m.cluster.RegexRefreshMs {
			return v
		}
	}
	return &regexView{regex: regex, access: now, checkedMs: m.now, checked: &topicList{}}
}

// shortJobCost estimates the cost of the first attempt to match a heartbeat's regular expression
// against the topic names. Cheap jobs run first, so a job that checks a few new topics does not
// wait behind jobs that compile new expressions.
func (r *resolution) shortJobCost() int64 {
	if r.matching.regex == "" {
		return 1
	}
	steps := 0
	if r.view.checked != r.matching.found {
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

// run matches topics and checks permissions, outside the event loop. It returns an updated copy of
// r.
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

// apply answers the heartbeat that has waited for its regular expression to be resolved, or starts
// another job if work remains. The group and the member are looked up again, since either may have
// been removed while the job ran.
func (r *resolution) apply(m *Machine) {
	work := &m.regexWork
	group := r.heartbeat.request.Group
	if r.matching.regex == "" && m.resolutionFor(&r.heartbeat) != nil {
		// The heartbeat needed no matching of topic names when this job was queued, but it does
		// now. Start a new job.
		m.resolveFirst(group)
		return
	}
	if r.unfinished {
		r.long = true
		work.heartbeats.add(func() bool {
			m.startJob(longJobSteps/stepsPerJobCost, r.run)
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

// serialJobs starts jobs one after the other.
type serialJobs struct {
	running bool
	waiting []func() bool
}

// add queues a job, and calls start() once all earlier jobs have finished. If start() returns true,
// the job is running, and l.finished must be called when it ends.
func (l *serialJobs) add(start func() bool) {
	l.waiting = append(l.waiting, start)
	if !l.running {
		l.finished()
	}
}

// finished records that the running job has ended, and starts the next job.
func (l *serialJobs) finished() {
	l.running = false
	for !l.running && len(l.waiting) > 0 {
		start := l.waiting[0]
		l.waiting[0] = nil
		l.waiting = l.waiting[1:]
		l.running = start()
	}
}
