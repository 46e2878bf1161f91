package membership

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/neterr"
	"gregor/internal/base/wake"
	"gregor/internal/network/peer"
)

// maxCallers limits peers.callers, the nodes that have contacted this node during startup. They
// serve only as evidence that the cluster already exists, so the list need not be complete.
const maxCallers = 64

// peers asks other nodes for their identities with Hello requests, and stores their last responses.
// While this node starts, it polls every address. Afterwards it polls a controller only in two
// cases:
//   - That controller has not yet reported its cluster id.
//   - This node knows no leader of the metadata log.
//
// A controller that has lost its disk learns from these requests that its cluster already exists.
type peers struct {
	m        *Member
	answered chan struct{} // wakes watchControllers after each response

	mu      sync.Mutex
	asking  map[Peer]context.CancelFunc
	answers map[string]Answer
	callers []Caller
	started bool
}

func newPeers(m *Member) *peers {
	return &peers{m: m, answered: make(chan struct{}, 1), asking: map[Peer]context.CancelFunc{}, answers: map[string]Answer{}}
}

// known returns copies of the other nodes' last Hello responses, and of the list of nodes that have
// contacted this node during its startup.
func (p *peers) known() (map[string]Answer, []Caller) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.answers), slices.Clone(p.callers)
}

// called records that the node c has contacted this node during startup. A caller that has been
// part of a cluster is evidence that the cluster already exists. If the same caller later says that
// it is new, its directories have been emptied, and the evidence is discarded.
func (p *peers) called(c Caller) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.New {
		p.callers = slices.DeleteFunc(p.callers, func(old Caller) bool { return old.NodeID == c.NodeID && old.HasPast })
		return
	}
	if len(p.callers) < maxCallers && !slices.Contains(p.callers, c) {
		p.callers = append(p.callers, c)
		wake.Up(p.m.news)
	}
}

// ask starts to poll the peers in list, and stops polling all other peers. Their last responses are
// kept.
func (p *peers) ask(list []Peer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for other, cancel := range p.asking {
		if !slices.Contains(list, other) {
			cancel()
			delete(p.asking, other)
		}
	}
	for _, other := range list {
		if p.asking[other] == nil {
			ctx, cancel := context.WithCancel(p.m.ctx)
			p.asking[other] = cancel
			p.m.background.Go(func() { p.keepAsking(ctx, other) })
		}
	}
}

// keepOnly is called once this node has started. It stops polling all peers but the given
// controllers.
func (p *peers) keepOnly(controllers []Peer) {
	p.ask(controllers)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.started = true
}

func (p *peers) hasStarted() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.started
}

func (p *peers) keepAsking(ctx context.Context, other Peer) {
	a := asker{dial: p.m.o.Listeners.DialControllers, self: p.m.helloWhileStarting}
	if other.Broker {
		a.dial = p.m.o.Listeners.DialBrokers
	}
	defer p.m.o.Problems.Clear(health.ClockSkew, other.String())
	skewed := false
	pauses := backoff.Backoff{First: firstHelloPause, Max: maxHelloPause}
	for {
		asked, began := p.m.o.Now(), time.Now()
		who, err := a.hello(ctx, other.Addr)
		took := time.Since(began)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			p.m.noteWitness(who)
			skewed = p.compareClocks(other, who, asked, skewed)
		}
		started := p.store(other.Addr, Answer{who, err, took})
		switch {
		case !started || who.ClusterID == "":
		case skewed || !p.isExpected(other, who): // Keep polling, to clear the problem once it is fixed.
			p.m.awaitRecheck(ctx)
		default:
			p.m.history.awaitNoLeader(ctx)
		}
		pause := pauses.Next()
		if neterr.IsRefused(err) {
			pause = min(pause, refusedPause-time.Since(began)) // see listenForCallers
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

func (p *peers) store(addr string, a Answer) (started bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answers[addr] = a
	wake.Up(p.m.news)
	wake.Up(p.answered)
	return p.started
}

// isExpected reports whether the controller that has answered is the one that the settings name.
func (p *peers) isExpected(other Peer, who peer.Identity) bool {
	sameID := other.ID == noNodeID || who.NodeID == noNodeID || who.NodeID == other.ID
	return sameID && who.Controller && who.ClusterID == p.m.who.Load().ClusterID
}

// compareClocks reports whether the clock of another node differs from the local clock, and sets or
// clears the health problem ClockSkew. The differed argument is the result of the previous call. If
// it is true, the warning is not logged again.
func (p *peers) compareClocks(other Peer, who peer.Identity, asked time.Time, differed bool) bool {
	skew := clockSkew(who, asked, p.m.o.Now())
	if skew == 0 {
		p.m.o.Problems.Clear(health.ClockSkew, other.String())
		return false
	}
	how := skew.Round(time.Second).String() + " ahead of"
	if skew < 0 {
		how = (-skew).Round(time.Second).String() + " behind"
	}
	p.m.o.Problems.Set(health.ClockSkew, other.String(), "its clock is "+how+" the clock of this node")
	if !differed {
		p.m.o.Logger.Warn("clocks differ: the clock of another node is "+how+" the clock of this machine; "+
			"records get wrong timestamps, and are kept too long or deleted too early; synchronize both with NTP", "node", other.String())
	}
	return true
}
