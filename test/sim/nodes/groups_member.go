package nodes

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// retryPause is how long a member waits after an error.
const retryPause = 200 * time.Millisecond

// member is a simulated consumer process, from its start to its exit. It has its own goroutine and
// connections.
type member struct {
	world    *groupWorld
	group    *group
	name     string // also its member id, except in the classic protocol
	protocol groupKind
	instance *string // the instance id; nil unless the member is static

	subscription atomic.Pointer[subscription]
	// While paused is true, a share consumer stays out of its group but keeps its share sessions
	// open.
	paused atomic.Bool
	idle   atomic.Bool // the member has paused, or has exited

	port      *port
	client    *groupClient
	random    *rand.Rand
	running   context.Context // cancelled when the member must leave or is killed
	stop      context.CancelFunc
	hasExited chan struct{}
}

// behaviour is the client side of one group protocol.
type behaviour interface {
	// step sends the requests that are due, and returns the time until the next step.
	step() time.Duration
	// leave leaves the group. It has no effect for a killed member, which has lost its network.
	leave()
}

func (m *member) String() string { return m.name }

func (m *member) logf(format string, args ...any) {
	m.world.logf("  %v %s", m, fmt.Sprintf(format, args...))
}

func (m *member) isActive() bool { return !m.idle.Load() }

func (m *member) oneIn(n int) bool { return m.random.IntN(n) == 0 }

func (w *groupWorld) startMember(g *group, protocol groupKind, instance *string, s *subscription) {
	w.memberCount++
	m := &member{
		world:     w,
		group:     g,
		name:      fmt.Sprintf("%s.m%d", g.id, w.memberCount),
		protocol:  protocol,
		instance:  instance,
		port:      w.network.attach(clientHost, false),
		random:    w.newRandom(100 + w.memberCount),
		hasExited: make(chan struct{}),
	}
	m.subscription.Store(s)
	m.running, m.stop = context.WithCancel(w.failed)
	m.client = w.newGroupClient(m.port, m.random)
	m.client.losesAnswer = func() bool { return m.oneIn(20) && !w.flawless.Load() }
	g.members = append(g.members, m)
	g.started = append(g.started, m)
	if instance != nil {
		w.logf("start %v, a %s member with the instance id %s, for %v", m, protocol, *instance, s)
	} else {
		w.logf("start %v, a %s member, for %v", m, protocol, s)
	}
	w.goroutines.Go(m.run)
}

func (m *member) newBehaviour() behaviour {
	switch m.protocol {
	case classicKind:
		return &classicMember{member: m}
	case consumerKind:
		return &consumerMember{member: m}
	case shareKind:
		return newShareMember(m)
	}
	return newStreamsMember(m)
}

func (m *member) run() {
	defer close(m.hasExited)
	defer m.idle.Store(true)
	defer m.port.close(false)
	b := m.newBehaviour()
	for m.running.Err() == nil {
		clock.Sleep(m.running, b.step())
	}
	m.disown()
	if m.world.failed.Err() == nil {
		b.leave()
	}
}

// dismiss asks a member to leave, and does not wait.
func (w *groupWorld) dismiss(m *member) {
	w.logf("stop %v", m)
	m.group.members = slices.DeleteFunc(m.group.members, func(other *member) bool { return other == m })
	m.stop()
}

// killMember stops a member without letting it leave the group. Half of the time its connections
// stay open.
func (w *groupWorld) killMember(m *member) {
	w.logf("kill %v", m)
	m.group.members = slices.DeleteFunc(m.group.members, func(other *member) bool { return other == m })
	m.port.close(w.oneIn(2))
	m.stop()
}

func (w *groupWorld) awaitEnd(m *member) {
	<-m.hasExited // each of its requests has a timeout
	w.pause(maxDelay)
}

// mustRejoin reports whether the coordinator has definitely refused a request, so that the member
// must join again. An unexpected error code also fails the simulation, unless the broker may no
// longer be the coordinator.
func (m *member) mustRejoin(err error, alsoExpected ...error) bool {
	if isUndecided(err) {
		return false
	}
	m.logf("is refused: %v", err)
	expected := isAny(err, kerr.UnknownMemberID, kerr.FencedMemberEpoch,
		kerr.GroupIDNotFound, kerr.FencedInstanceID, kerr.UnreleasedInstanceID)
	mayBeStale := m.world.disturbances.since(time.Now().Add(-handOverTime), m.client.coordinators[m.group.id])
	if !expected && !mayBeStale && !isAny(err, alsoExpected...) {
		m.world.violate("a valid request is refused: %v: %v", m, err)
	}
	return true
}

// commit sometimes commits an offset for one of these partitions.
func (m *member) commit(memberID string, epoch int32, tasks []task) {
	if len(tasks) == 0 || !m.oneIn(3) {
		return
	}
	chosen := tasks[m.random.IntN(len(tasks))]
	t, exists := m.world.topics.withID(chosen.topicID)
	if !exists {
		return
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.MemberID = memberID
	req.InstanceID = m.instance
	req.Generation = epoch
	_ = m.group.commit(m.client, req, partitionName{t.name, chosen.partition}) // commit records the outcome
}
