package gregor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/network/fault"
)

// Cluster runs several nodes in this process, for tests. Each node is both a broker and a
// controller, and listens on free ports of the loopback interface. The methods of a Cluster and of
// its nodes are safe for concurrent use.
type Cluster struct {
	id      string
	nodes   []*Node
	network fault.Network
	certs   *certificates // for the client listeners; nil without TLS
	log     *sharedLog
	// temp is the temporary directory that Close removes, or "" if the caller has given a
	// directory.
	temp string

	closing  atomic.Bool
	closed   sync.Once
	closeErr error
}

// StartCluster starts a cluster and returns when all nodes serve clients. The context limits only
// the start. If a setting is invalid, StartCluster returns an error and writes nothing.
func StartCluster(ctx context.Context, config ClusterConfig) (*Cluster, error) {
	c := &Cluster{log: &sharedLog{out: config.Log, level: config.LogLevel}}
	err := c.prepare(config)
	if err == nil {
		err = c.firstStart(ctx, config.Users)
	}
	if err != nil {
		_ = c.Close()
		return nil, named(err)
	}
	return c, nil
}

// prepare gives each node its ports and settings.
func (c *Cluster) prepare(config ClusterConfig) (err error) {
	config.Nodes = cmp.Or(config.Nodes, 3)
	if err := config.check(); err != nil {
		return err
	}
	if config.Dir == "" {
		if c.temp, err = os.MkdirTemp("", "gregor-"); err != nil {
			return err
		}
		config.Dir = c.temp
	}
	for id := int32(1); id <= int32(config.Nodes); id++ {
		n := &Node{cluster: c, id: id, dir: filepath.Join(config.Dir, nodeDir(id)), machine: c.network.NewMachine(id)}
		for _, addr := range []*string{&n.addr, &n.brokerAddr, &n.controllerAddr} {
			if *addr, err = n.machine.NewAddr(); err != nil {
				return err
			}
		}
		if n.registryURL, err = config.newRegistryURL(n); err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
	}
	certs, err := newCertificates()
	if err != nil {
		return err
	}
	if config.TLS {
		c.certs = certs
	}
	for _, n := range c.nodes {
		n.properties = config.properties(n, certs)
		if _, err := nodeOptions(n.properties, nil, ""); err != nil {
			return n.explain(err)
		}
	}
	return nil
}

func (c *Cluster) firstStart(ctx context.Context, users map[string]string) error {
	if err := c.start(ctx); err != nil {
		return err
	}
	first := c.nodes[0].current().node
	c.id = first.ClusterID()
	if len(users) > 0 {
		if err := first.SetPasswords(ctx, users); err != nil {
			return err
		}
	}
	return c.await(ctx, view.settled)
}

// Start starts all nodes that are down, at the same time, and returns when they serve clients.
func (c *Cluster) Start(ctx context.Context) error { return named(c.start(ctx)) }

func (c *Cluster) start(ctx context.Context) (first error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var failed sync.Once
	c.each(func(n *Node) {
		if err := n.start(ctx); err != nil {
			failed.Do(func() { first = err })
			cancel() // The other nodes may be waiting for this node.
		}
	})
	return first
}

// each calls do for all nodes at the same time.
func (c *Cluster) each(do func(*Node)) {
	var wg sync.WaitGroup
	for _, n := range c.nodes {
		wg.Go(func() { do(n) })
	}
	wg.Wait()
}

// Addrs returns the addresses (host:port) that clients use as bootstrap servers.
func (c *Cluster) Addrs() []string {
	var addrs []string
	for _, n := range c.nodes {
		addrs = append(addrs, n.addr)
	}
	return addrs
}

// ClusterID returns the id of the cluster.
func (c *Cluster) ClusterID() string { return c.id }

// Nodes returns all nodes in the order of their ids, including nodes that are down.
func (c *Cluster) Nodes() []*Node { return slices.Clone(c.nodes) }

// Node returns the node with the given id, or nil if there is none. The ids begin at 1.
func (c *Cluster) Node(id int32) *Node {
	if id < 1 || int(id) > len(c.nodes) {
		return nil
	}
	return c.nodes[id-1]
}

// Close stops all nodes, and returns when their goroutines have ended and their files and ports are
// closed. Its error includes [Node.Err] of each node. It may be called twice.
func (c *Cluster) Close() error {
	c.closed.Do(func() {
		c.closing.Store(true)
		errs := make([]error, len(c.nodes))
		c.each(func(n *Node) {
			if c.temp != "" {
				n.Kill() // The data is about to be removed, so a clean stop would only waste time.
			}
			errs[n.id-1] = n.Stop()
		})
		c.network.Close()
		c.closeErr = errors.Join(append(errs, named(os.RemoveAll(c.temp)))...)
	})
	return c.closeErr
}

var errClosed = errors.New("the cluster is closed")

// named prefixes an error with the name of the package. It returns nil if err is nil.
func named(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("gregor: %w", err)
}
