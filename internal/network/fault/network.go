package fault

import (
	"sync"
	"sync/atomic"

	"gregor/internal/base/freeport"
)

// Network connects machines. The zero value is an empty network that is ready for use.
type Network struct {
	mu     sync.Mutex // also guards the machines, processes and rules of this network
	ports  []*freeport.Port
	owners map[string]*Machine // maps each reserved address to its machine
	conns  map[*conn]struct{}
	rules  []*Rule
}

// Reach specifies which peers a machine can communicate with.
type Reach int

const (
	Everybody Reach = iota
	ClientsOnly
	Nobody
)

// Machine holds the state that survives the restart of a node: its ports, and the injected faults
// of its network and disk.
type Machine struct {
	DiskFull atomic.Bool

	network *Network
	id      int32
	reach   Reach
	// silence is non-nil while reach is Nobody, and is closed when clients can reach the machine
	// again.
	silence chan struct{}
}

// NewMachine adds a machine for the node with the given id.
func (n *Network) NewMachine(id int32) *Machine {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.owners == nil {
		n.owners, n.conns = map[string]*Machine{}, map[*conn]struct{}{}
	}
	return &Machine{network: n, id: id}
}

// Close releases the reserved ports of all machines.
func (n *Network) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.ports {
		p.Release()
	}
	n.ports = nil
}

// closeConns closes the connections that match the predicate. The caller holds mu.
func (n *Network) closeConns(which func(*conn) bool) {
	for c := range n.conns {
		if which(c) {
			_ = c.Conn.Close()
			delete(n.conns, c)
		}
	}
}

// NewAddr reserves a port of the loopback interface for this machine, until the network is closed.
func (m *Machine) NewAddr() (string, error) {
	p, err := freeport.Reserve()
	if err != nil {
		return "", err
	}
	n := m.network
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ports, n.owners[p.Addr] = append(n.ports, p), m
	return p.Addr, nil
}

// Reach returns which peers the machine can communicate with.
func (m *Machine) Reach() Reach {
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	return m.reach
}

// SetReach partitions the machine from the network, or reconnects it. Connections to machines that
// become unreachable are closed. With Nobody, client connections stay open but carry no data.
func (m *Machine) SetReach(r Reach) {
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	m.reach = r
	switch {
	case r == Nobody && m.silence == nil:
		m.silence = make(chan struct{})
	case r != Nobody && m.silence != nil:
		close(m.silence)
		m.silence = nil
	}
	m.network.closeConns(func(c *conn) bool { return !c.process.machine.reaches(c.to) })
}

// reaches reports whether m can connect to other. A nil machine is outside the network, and is
// always reachable. The caller holds Network.mu.
func (m *Machine) reaches(other *Machine) bool {
	return other == nil || other == m || m.reach == Everybody && other.reach == Everybody
}

// awaitClients waits until the machine can talk to clients. It returns false if cancel is closed
// first.
func (m *Machine) awaitClients(cancel <-chan struct{}) bool {
	m.network.mu.Lock()
	silence := m.silence
	m.network.mu.Unlock()
	if silence == nil {
		return true
	}
	select {
	case <-silence:
		return true
	case <-cancel:
		return false
	}
}
