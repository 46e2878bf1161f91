package controlplane

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/network/peer"
)

// A firewall may cut all brokers off from an active controller that still has its ZooKeeper
// session. That controller would fence the healthy brokers, and leave its own broker as the last
// member of every ISR. To prevent this, the controller resigns before the brokers' sessions expire.
//
// A change of the controller is always safe, but it restarts all sessions, and so delays the
// fencing of dead brokers. Missing heartbeats are therefore not enough to resign, nor is a broker's
// znode, which outlives the broker. The controller sends Hello to the silent brokers, and each
// broker reads from ZooKeeper before it responds. A broker that is dead, paused, cut off or still
// loading its logs cannot do that.

const (
	// minWitnesses is how many brokers must prove to be healthy before a controller that gets no
	// heartbeats resigns. With a single broker, the network fault could be on either side.
	minWitnesses = 2
	// silentTicks is how many timer ticks without a heartbeat make the controller probe the
	// brokers. Together they last toleratedSilence. Counting ticks instead of time keeps a pause of
	// this process from looking like silence of the other brokers.
	silentTicks = 8
	// settledTicks is for how many ticks another controller must stay active before this node
	// assumes that the brokers can reach it. An unreachable controller resigns much sooner.
	settledTicks = 4 * silentTicks
)

// silence decides when an active controller that receives no heartbeats probes the other brokers.
type silence struct {
	self   int32
	leader int32
	ticks  int // ticks since the last leader change, heartbeat or probe
	// resigned is set when this controller resigns, and keeps it from resigning again, so that
	// unreachable controllers do not rotate forever. It is cleared when a broker reaches this
	// controller, or when another controller stays active for settledTicks.
	resigned bool
}

// tick advances the time, and reports whether to probe the other brokers now. leader is the active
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

// toleratedSilence returns how long the controller may receive no heartbeat before it probes the
// brokers. The result must exceed the heartbeat interval. It must also leave a margin to the
// session timeout, because it counts from the newest heartbeat, while the oldest session was
// renewed up to one interval earlier.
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

// hasWitnesses reports whether at least minWitnesses brokers confirm within limit that they could
// become the controller.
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

// answerHello answers a Hello request. If the sender is the active controller, the response also
// states whether this broker could take over. That check may block for a second, which delays no
// other request, because each Hello has its own connection.
func (z *zooKeeper) answerHello(from peer.Identity) peer.Identity {
	who := z.o.Member.Answer(from)
	if from.NodeID >= 0 && from.NodeID != who.NodeID && from.NodeID == z.controller.Leader() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		who.CanTakeOver = z.client.IsRegistered(ctx, who.NodeID)
	}
	return who
}
