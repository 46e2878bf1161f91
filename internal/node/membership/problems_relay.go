package membership

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
)

// `gregor doctor` talks only to brokers. It cannot reach a dedicated controller, which has no
// listener for clients. Nor can it discover a node that is stuck in its startup. So the health
// problems of these nodes are relayed:
//
//  1. A starting node includes its problems in each Hello request to the controllers.
//  2. The controllers cache these problems briefly.
//  3. When the doctor asks a broker, the broker fetches the controllers' own and cached problems.

const (
	// callerTTL is how long the health problems in a starting node's Hello request are cached. The
	// node repeats its Hello sooner than that.
	callerTTL = 5 * time.Second
	// relayTTL is how long the responses of the controllers are cached, so that clients cannot
	// make a broker flood the controllers.
	relayTTL = time.Second
)

// relay caches the problems of other nodes.
type relay struct {
	mu      sync.Mutex
	callers map[[16]byte]callerProblems // the problems of starting nodes, by process id
	waiters []func([]health.Node)       // the callbacks that wait for the controllers' responses
	answers []health.Node               // the problems that the controllers last reported
	asked   time.Time                   // when answers was last updated
}

type callerProblems struct {
	node health.Node
	at   time.Time
}

// self returns the health report of this node.
func (m *Member) self() health.Node {
	who := m.who.Load()
	return health.Node{ID: who.NodeID, Role: m.role, Problems: m.o.Problems.Found()}
}

// helloWhileStarting returns the identity that this node sends to other nodes in Hello requests.
// During startup, the identity includes the node's health problems. After startup, the identity
// reports instead whether the node has lost contact with the leader of the metadata log.
func (m *Member) helloWhileStarting() peer.Identity {
	who := m.Hello()
	if m.peers.hasStarted() {
		// Set LostLeader only if this node once knew a leader of the metadata log, and now has
		// none. A controller that has just created a new cluster may take the flag as proof that it
		// should have joined ours, and shut down. So a node of a healthy cluster must not send the
		// flag: its Hello may simply have gone to a wrong address.
		s := (*m.journal.Load()).Status()
		who.LostLeader = s.LeaderCommitted >= 0 && s.Leader < 0
		return who
	}
	if self := m.self(); len(self.Problems) > 0 {
		who.Problems = health.EncodeNodes([]health.Node{self}, peer.MaxHelloProblems)
	}
	return who
}

// Answer returns the response to a Hello request. The sender must be authorized to act as a node of
// the cluster. If the sender asks for this node's health problems, collecting them may take a
// second. That delays no other request, because each Hello has its own connection.
func (m *Member) Answer(from peer.Identity) peer.Identity {
	who := m.Hello()
	if from.ClusterID == "" || who.ClusterID == "" || from.ClusterID == who.ClusterID {
		m.relay.noteCaller(from, who)
	}
	m.noteWitness(from)
	m.noteLateCaller(from)
	if from.WantsProblems {
		who.Problems = health.EncodeNodes(m.ownAndCallers(), peer.MaxHelloProblems)
	}
	return who
}

func (r *relay) noteCaller(from, self peer.Identity) {
	nodes, _ := health.DecodeNodes(from.Problems) // Invalid data counts as no problems.
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.callers, from.Process)
	r.forgetSilentCallers()
	if len(nodes) != 1 || from.Process == self.Process || len(r.callers) >= maxCallers {
		return
	}
	if r.callers == nil {
		r.callers = map[[16]byte]callerProblems{}
	}
	r.callers[from.Process] = callerProblems{nodes[0], time.Now()}
}

// forgetSilentCallers forgets the health problems of starting nodes that have sent no Hello request
// for callerTTL. The caller holds r.mu.
func (r *relay) forgetSilentCallers() {
	maps.DeleteFunc(r.callers, func(_ [16]byte, c callerProblems) bool { return time.Since(c.at) > callerTTL })
}

// ownAndCallers returns the problems of this node, followed by the problems that starting nodes
// have sent to it.
func (m *Member) ownAndCallers() []health.Node {
	nodes := []health.Node{m.self()}
	m.relay.mu.Lock()
	defer m.relay.mu.Unlock()
	m.relay.forgetSilentCallers()
	for _, c := range m.relay.callers {
		c.node.SecondHand = true
		nodes = append(nodes, c.node)
	}
	return nodes
}

// AskNodes collects the health problems of this node, of the controllers, and of nodes that are
// still starting. It does not block, and passes the result to the callback within helloTimeout. A
// node may be listed several times. The metadata log must be open.
func (m *Member) AskNodes(image *metadata.Image, done func([]health.Node)) {
	r := &m.relay
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiters = append(r.waiters, done)
	if len(r.waiters) > 1 {
		return
	}
	answers, fresh := r.answers, time.Since(r.asked) < relayTTL
	m.background.Go(func() {
		if !fresh {
			answers = append(m.ownAndCallers(), m.askControllers(image)...)
		}
		r.mu.Lock()
		waiters := r.waiters
		r.waiters = nil
		if !fresh {
			r.answers = answers
			r.asked = time.Now()
		}
		r.mu.Unlock()
		for _, done := range waiters {
			done(answers)
		}
	})
}

// askControllers collects the problems of the voters and of the registered non-voting controllers.
// An unreachable non-voter is not reported. It may be long gone, because the registration of a
// controller is never removed.
func (m *Member) askControllers(image *metadata.Image) []health.Node {
	if m.facts.Settings.ZooKeeper != nil {
		return nil
	}
	voters := (*m.journal.Load()).Status().Voters
	addresses := map[int32]string{}
	for c := range image.Controllers() {
		for _, e := range c.Endpoints {
			if e.Name == m.facts.Settings.ControllerListener {
				addresses[c.ID] = e.Addr()
			}
		}
	}
	for _, v := range m.stateWriter.votersOf(voters) {
		addresses[v.ID] = cmp.Or(v.Address, addresses[v.ID])
	}
	delete(addresses, m.who.Load().NodeID)
	ids := slices.Sorted(maps.Keys(addresses))
	answers := make([][]health.Node, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() {
			nodes, err := m.askController(addresses[id])
			if err != nil && slices.Contains(voters, id) {
				nodes = []health.Node{{ID: id, Role: health.Controller, Unknown: err.Error()}}
			}
			answers[i] = nodes
		})
	}
	asking.Wait()
	return slices.Concat(answers...)
}

func (m *Member) askController(addr string) ([]health.Node, error) {
	self := m.Hello()
	self.WantsProblems = true
	a := asker{dial: m.o.Listeners.DialControllers, self: func() peer.Identity { return self }}
	who, err := a.hello(m.ctx, addr)
	switch {
	case err != nil:
		return nil, err
	case who.ClusterID != "" && who.ClusterID != self.ClusterID:
		return nil, errors.New("a node of another cluster answers at " + addr)
	case len(who.Problems) == 0:
		return nil, errors.New("it does not report its problems, because it is Apache Kafka")
	}
	return health.DecodeNodes(who.Problems)
}
