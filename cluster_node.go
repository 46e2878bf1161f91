package gregor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"gregor/internal/network/fault"
	"gregor/internal/node"
)

// Node is a member of a [Cluster]. Its address, its data and any injected network or disk faults
// persist across restarts.
type Node struct {
	cluster                          *Cluster
	id                               int32
	dir                              string
	addr, brokerAddr, controllerAddr string
	registryURL                      string
	properties                       map[string]string
	machine                          *fault.Machine

	mu   sync.Mutex
	last *run // nil before the first start
}

// run is the lifetime of a node from one start until it stops.
type run struct {
	process *fault.Process
	wanted  context.Context // canceled when the node is asked to stop, or is killed
	stop    context.CancelFunc

	serving chan struct{} // closed after node is set
	node    *node.Node
	ended   chan struct{} // closed after refusal and failure are set
	refusal error         // why the node did not start
	failure error         // why the node stopped by itself, or could not stop cleanly
}

// ID returns the id of the node.
func (n *Node) ID() int32 { return n.id }

// Addr returns the address (host:port) of the node for clients.
func (n *Node) Addr() string { return n.addr }

// Dir returns the data directory of the node.
func (n *Node) Dir() string { return n.dir }

// Start starts a node that is down, and returns when it serves clients. The node must be able to
// reach a majority of the nodes; use [Cluster.Start] to start several together. The context limits
// only the start.
func (n *Node) Start(ctx context.Context) error { return named(n.start(ctx)) }

func (n *Node) start(ctx context.Context) error {
	r, own, err := n.begin(ctx)
	if err != nil {
		return err
	}
	impatient := ctx.Done()
	if own {
		// This call launched the node with ctx. If ctx ends, the launch fails with an error that
		// says what the node was waiting for. Wait for that error, which is more useful than
		// ctx.Err().
		impatient = nil
	}
	select {
	case <-r.serving:
		return nil
	case <-r.ended:
		return n.explain(errors.Join(r.refusal, r.failure))
	case <-impatient:
		return n.explain(ctx.Err())
	}
}

// begin returns the current run of the node, and begins a new run if the node is down. own reports
// whether this call began the run.
func (n *Node) begin(ctx context.Context) (r *run, own bool, err error) {
	for {
		n.mu.Lock()
		r = n.last
		if r == nil || isClosed(r.ended) {
			break
		}
		n.mu.Unlock()
		if r.wanted.Err() == nil {
			return r, false, nil
		}
		<-r.ended
	}
	defer n.mu.Unlock()
	if n.cluster.closing.Load() {
		return nil, false, errClosed
	}
	r = &run{process: n.machine.NewProcess(), serving: make(chan struct{}), ended: make(chan struct{})}
	r.wanted, r.stop = context.WithCancel(r.process.Context())
	n.last = r
	go n.live(ctx, r)
	return r, true, nil
}

// live does what the main function of a broker does: it starts the node, waits for a reason to
// stop, and stops it.
func (n *Node) live(starting context.Context, r *run) {
	defer func() {
		r.process.Wait()
		r.process.Kill()
		close(r.ended)
	}()
	r.node, r.refusal = n.open(starting, r)
	if r.refusal != nil {
		return
	}
	close(r.serving)
	select {
	case <-r.wanted.Done():
	case <-r.node.Failed():
		r.stop()
	}
	// Ignore the errors of a killed node, because Kill causes them by cutting off the disk and the
	// network.
	err := r.node.Err()
	if !r.process.Killed() {
		r.failure = err
	}
	closing, cancel := context.WithTimeout(r.process.Context(), closeTimeout)
	defer cancel()
	err = r.node.Close(closing)
	if !r.process.Killed() && r.failure == nil {
		r.failure = err
	}
}

func (n *Node) open(ctx context.Context, r *run) (*node.Node, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.wanted, cancel)()
	p := r.process
	o, err := nodeOptions(n.properties, n.cluster.log.of(n.id, p), n.cluster.log.level)
	if err != nil {
		return nil, err
	}
	o.Dial = p.Dial
	o.TemporaryData = n.cluster.temp != ""
	o.Hooks = node.Hooks{Listen: p.Listen, Disk: p.Disk, Intercept: func(name string, l net.Listener) net.Listener {
		if name != clientListener {
			return l
		}
		return p.Intercept(l)
	}}
	// A new node normally waits briefly, in case members of an existing cluster contact it. Skip
	// that wait, because the ports were free a moment ago.
	o.NoOlderCluster = true
	started, err := node.Start(ctx, o)
	if err != nil && r.wanted.Err() != nil {
		err = errors.New("stopped while it started")
	}
	return started, err
}

// Stop stops the node as SIGTERM does: it hands over its leaderships, answers pending requests, and
// syncs its files. Stop returns [Node.Err] when the node is down.
func (n *Node) Stop() error {
	r := n.current()
	if r == nil {
		return nil
	}
	r.stop()
	<-r.ended
	return named(n.explain(r.failure))
}

// Kill ends the node as kill -9 does. Its connections break, its ports refuse new ones, and it
// writes no further byte. So there is no controlled shutdown, and the next start recovers the logs.
// Kill returns when the node is down.
func (n *Node) Kill() {
	if r := n.current(); r != nil {
		r.process.Kill()
		<-r.ended
	}
}

// Err returns the error that made the node stop by itself, or that kept it from stopping cleanly.
// It returns nil if there was no such error, or if the node is running.
func (n *Node) Err() error {
	if r := n.current(); r != nil && isClosed(r.ended) {
		return named(n.explain(r.failure))
	}
	return nil
}

func (n *Node) current() *run {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.last
}

func (n *Node) explain(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("node %d: %w", n.id, err)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
