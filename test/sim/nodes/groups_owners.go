package nodes

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// handOverTime bounds how long a healthy broker keeps acting as a coordinator after its successor
// has started.
const handOverTime = 500 * time.Millisecond

// owners tracks the tasks that each member of a group believes it owns.
type owners struct {
	mu     sync.Mutex
	claims map[*member]claim
}

// claim records the tasks that a group member owns, and until when that ownership is certain.
//
// Ownership is certain for one session timeout after a heartbeat, because the member cannot be
// removed earlier: a new coordinator restarts the session timeout, and the rebalance timeout is
// longer.
//
// There is one exception. As in Kafka, a coordinator that has been replaced answers heartbeats
// until it notices. So a response does not extend a claim if the simulation has disrupted the
// broker that sent it.
type claim struct {
	tasks []task // sorted
	until time.Time
}

// own records a member's tasks after the coordinator has accepted a request, and checks that no
// other member owns any of them.
func (m *member) own(tasks []task, sent time.Time) {
	o := &m.group.owners
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.claims == nil {
		o.claims = map[*member]claim{}
	}
	c := o.claims[m]
	tasks = slices.SortedFunc(slices.Values(tasks), task.compare)
	if !slices.Equal(c.tasks, tasks) {
		m.logf("has %v", tasks)
	}
	c.tasks = tasks
	if !m.world.disturbances.since(sent, m.client.coordinators[m.group.id]) {
		c.until = sent.Add(memberSession - handOverTime)
	}
	o.claims[m] = c
	if m.protocol == shareKind || !c.holds() {
		return
	}
	for other, theirs := range o.claims {
		if other == m || !theirs.holds() {
			continue
		}
		for _, t := range tasks {
			if theirs.has(t) && m.world.exists(t) {
				m.world.violate("two owners: %v gets %v while %v has it", m, t, other)
			}
		}
	}
}

func (c claim) has(t task) bool {
	_, found := slices.BinarySearchFunc(c.tasks, t, task.compare)
	return found
}

func (c claim) holds() bool { return time.Now().Before(c.until) }

// exists is false for a partition of a deleted topic.
func (w *groupWorld) exists(t task) bool {
	_, ok := w.topics.withID(t.topicID)
	return ok || t.subtopology != ""
}

func (m *member) disown() {
	o := &m.group.owners
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.claims[m].tasks) > 0 {
		m.logf("has nothing")
	}
	delete(o.claims, m)
}

func (o *owners) claimOf(m *member) claim {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.claims[m]
}

// checkAssignment checks that all members have joined the group, that each member is assigned only
// what it subscribes to, and that no subscribed partition or task is unassigned.
func (w *groupWorld) checkAssignment(g *group) error {
	assigned := map[task]bool{}
	for _, m := range g.members {
		c := g.owners.claimOf(m)
		if !c.holds() {
			return fmt.Errorf("%v is not in its group", m)
		}
		allowed := claim{tasks: w.subscribedTasks(m)}
		for _, t := range c.tasks {
			if !allowed.has(t) {
				return fmt.Errorf("%v has %v, which it does not subscribe to", m, t)
			}
			assigned[t] = true
		}
	}
	for _, t := range w.subscribedTasks(g.members...) {
		if !assigned[t] {
			return fmt.Errorf("no member of the %s group %s has %v", g.kind, g.id, t)
		}
	}
	return nil
}

// subscribedTasks returns, in sorted order, all tasks that can be assigned to the given members of
// one group.
func (w *groupWorld) subscribedTasks(members ...*member) (tasks []task) {
	for _, t := range w.topics.all() {
		switch {
		case members[0].protocol != streamsKind:
			if slices.ContainsFunc(members, func(m *member) bool { return m.subscription.Load().has(t.name) }) {
				tasks = append(tasks, t.tasks()...)
			}
		case t.name == members[0].group.source:
			tasks = members[0].group.streamsTasks(t)
		}
	}
	slices.SortFunc(tasks, task.compare)
	return tasks
}
