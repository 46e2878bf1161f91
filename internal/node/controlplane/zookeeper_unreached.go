package controlplane

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/network/peer"
)

// A firewall may keep all brokers from an active controller that still has its session in ZooKeeper. That controller would fence the
// healthy brokers, and its own broker would be the last in every ISR. So it gives way before their sessions end.
//
// A change of the controller is always safe, but it begins all sessions anew, and so delays the fencing of dead brokers. Silence alone
// is therefore no reason, nor is a registration in ZooKeeper, which outlasts its broker. The controller asks the silent brokers, and
// each reads from ZooKeeper before it answers. A broker that is dead, paused, cut off or still loading its logs cannot do that.

const (
	// minWitnesses brokers must answer. One alone does not show on which side the fault is.
	minWitnesses = 2
	// silentTicks make toleratedSilence. Ticks are counted instead of time, so that a pause of this process is no silence of the others.
	silentTicks = 8
	// settledTicks is much longer than an unreached controller needs to give way.
	settledTicks = 4 * silentTicks
)

// silence decides when the active controller asks the other brokers.
type silence struct {
	self   int32
	leader int32
	ticks  int // since the leader has changed, or this node has heard or asked the others
	// gaveWay keeps the place from going round in circles. It lasts until a broker reaches this controller, or another controller stays.
	gaveWay bool
}

// tick reports whether it is time to ask. leader is -1 if there is none. heard says that another broker has called since the last tick.
func (s *silence) tick(leader int32, heard bool) bool {
	s.ticks++
	switch {
	case leader != s.leader || leader < 0:
		s.leader = leader
		s.ticks = 0
	case leader != s.self:
		s.gaveWay = s.gaveWay && s.ticks < settledTicks
	case heard:
		s.gaveWay = false
		s.ticks = 0
	case s.ticks >= silentTicks && !s.gaveWay:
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

// toleratedSilence must be longer than the time between two heartbeats. It must not be much longer, because it counts from the newest
// heartbeat, while the oldest session began up to one interval earlier.
func toleratedSilence(session, heartbeat time.Duration) time.Duration {
	return max(session/2, heartbeat+heartbeat/4, 100*time.Millisecond)
}

// giveWayWhenUnreached runs until ctx ends.
func (z *zooKeeper) giveWayWhenUnreached(ctx context.Context) {
	v := z.o.Live.Load()
	patience := toleratedSilence(v.Millis("broker.session.timeout.ms"), v.Millis("broker.heartbeat.interval.ms"))
	ticker := time.NewTicker(patience / silentTicks)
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
		if s.tick(leader, z.heard.Swap(false)) && z.hasWitnesses(ctx, patience/2) && !z.heard.Load() {
			z.o.Logs.Part("controller").Warn("no heartbeat reaches this controller although the other brokers run, so it gives way to one of them; check firewalls and advertised.listeners",
				"address", z.o.Listeners.Addr(z.o.Listeners.Configured.ControlPlane))
			s.gaveWay = true
			z.resign(ctx)
		}
	}
}

// hasWitnesses reports whether enough brokers answer in time that they could take over.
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
				who, err := z.o.Member.AskCandidate(ctx, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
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

// answerHello also tells the active controller whether this broker could take over. That may block for a second, which holds up nothing
// else: the question has a connection of its own.
func (z *zooKeeper) answerHello(from peer.Identity) peer.Identity {
	who := z.o.Member.Answer(from)
	if from.NodeID >= 0 && from.NodeID != who.NodeID && from.NodeID == z.controller.Leader() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		who.CanTakeOver = z.client.IsRegistered(ctx, who.NodeID)
	}
	return who
}
