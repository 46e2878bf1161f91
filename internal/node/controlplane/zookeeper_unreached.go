package controlplane

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/network/peer"
)

// A firewall may cut all brokers off from an active controller that is still connected to
// ZooKeeper. That controller would get no heartbeats, fence the healthy brokers, and leave its own
// broker as the last member of every ISR. To prevent this, the controller resigns before it would
// fence them.
//
// Resigning is always safe. But if the brokers are really dead, it delays their fencing, because
// the next controller restarts their heartbeat timeouts. So the controller first needs proof that
// the silent brokers are healthy. A broker's znode is no proof, because it remains for a while
// after the broker has died.
//
// The controller therefore sends each broker a Hello, which is a gregor-specific request. The
// broker must read from ZooKeeper before it confirms its health. A broker that is dead, paused, cut
// off or still loading its logs sends no confirmation.

const (
	// A controller that gets no heartbeats resigns only if it finds at least minWitnesses other
	// brokers healthy. One broker is not enough, because the network fault could be on that
	// broker's side.
	minWitnesses = 2
	// After silentTicks timer ticks without any heartbeat, the controller checks whether the
	// brokers are alive. It counts ticks instead of measuring time, so that a pause of its own
	// process does not look like silence of the brokers. toleratedSilence gives the total duration.
	silentTicks = 8
	// settledTicks is how long another controller must stay active to count as reachable by the
	// brokers. An unreachable controller would have resigned much sooner.
	settledTicks = 4 * silentTicks
)

// silence tracks how long the active controller has received no heartbeats. It decides when to
// check whether the other brokers are alive.
type silence struct {
	self   int32
	leader int32
	ticks  int // ticks since the last leader change, heartbeat or probe
	// resigned is set when this controller resigns because no broker reaches it. It prevents a
	// second resignation, so that unreachable controllers do not pass the role around forever. It
	// is cleared when a broker reaches this controller, or when another controller has stayed
	// active for settledTicks ticks.
	resigned bool
}

// tick counts one timer tick. It reports whether this node is the active controller and has heard
// nothing for so long that it should probe the other brokers. leader is the id of the active
// controller, or -1. heard is true if another broker has sent a heartbeat or a registration since
// the last tick.
func (s *silence) tick(leader int32, heard bool) bool {
	s.ticks++
	switch {
	case leader != s.leader || leader < 0:
		s.leader = leader
		s.ticks = 0
	case leader != s.self:
		s.resigned = s.resigned && s.ticks < settledTicks
	case heard:
		s.resigned = false
		s.ticks = 0
	case s.ticks >= silentTicks && !s.resigned:
		s.ticks = 0
		return true
	}
	return false
}

func (z *zooKeeper) heardFrom(broker int32) {
	if broker != z.o.Member.ID().NodeID {
		z.heard.Store(true)
	}
}

// toleratedSilence returns how long the controller may go without any heartbeat before it checks
// whether the brokers are alive. This must be longer than the heartbeat interval. It must also be
// well below the session timeout, so that the check comes before any session expires.
func toleratedSilence(session, heartbeat time.Duration) time.Duration {
	return max(session/2, heartbeat+heartbeat/4, 100*time.Millisecond)
}

// resignWhenUnreachable resigns as the active controller whenever the other brokers are healthy but
// cannot reach it. It runs until ctx ends.
func (z *zooKeeper) resignWhenUnreachable(ctx context.Context) {
	v := z.o.Live.Load()
	timeout := toleratedSilence(v.Millis("broker.session.timeout.ms"), v.Millis("broker.heartbeat.interval.ms"))
	ticker := time.NewTicker(timeout / silentTicks)
	defer ticker.Stop()
	s := silence{self: z.o.Member.ID().NodeID, leader: -1}
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		leader := z.controller.Leader()
		if z.client.Contact() <= 0 {
			leader = -1
		}
		if s.tick(leader, z.heard.Swap(false)) && z.hasWitnesses(ctx, timeout/2) && !z.heard.Load() {
			z.o.Logs.Part("controller").Warn(
				"no heartbeat reaches this controller although the other brokers run, so it gives way to one of them; check firewalls and advertised.listeners",
				"address", z.o.Listeners.Addr(z.o.Listeners.Configured.ControlPlane))
			s.resigned = true
			z.resign(ctx)
		}
	}
}

// hasWitnesses asks the other brokers whether they could become the controller. It reports whether
// enough of them (minWitnesses) say yes within the time limit.
func (z *zooKeeper) hasWitnesses(ctx context.Context, limit time.Duration) bool {
	self := z.o.Member.ID()
	brokers := slices.Collect(z.controller.Committed().Brokers())
	if len(brokers) <= minWitnesses {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var witnesses atomic.Int32
	var asking sync.WaitGroup
	for _, b := range brokers {
		for _, e := range b.Endpoints {
			if b.ID == self.NodeID || b.ShuttingDown || e.Name != z.o.Listeners.Configured.ControlPlane {
				continue
			}
			asking.Go(func() {
				if !z.client.IsRegistered(ctx, b.ID) {
					return
				}
				who, err := z.o.Member.AskCandidate(ctx, e.Addr())
				isWitness := err == nil && who.ClusterID == self.ClusterID && who.NodeID == b.ID && who.CanTakeOver
				if isWitness && witnesses.Add(1) == minWitnesses {
					cancel()
				}
			})
		}
	}
	asking.Wait()
	return witnesses.Load() >= minWitnesses
}

// answerHello answers Hello, the request with which gregor nodes identify each other. If the active
// controller asks, the response also says whether this broker could become the controller.
//
// Finding that out may block for a second. No other request is delayed, because each Hello has its
// own connection.
func (z *zooKeeper) answerHello(from peer.Identity) peer.Identity {
	who := z.o.Member.Answer(from)
	if from.NodeID >= 0 && from.NodeID != who.NodeID && from.NodeID == z.controller.Leader() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		who.CanTakeOver = z.client.IsRegistered(ctx, who.NodeID)
	}
	return who
}
