package kit

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// ClusterOptions configures a cluster.
type ClusterOptions struct {
	Nodes int // the number of nodes; 0 means three
	// Dirs is the number of log directories per node, named DIR/0, DIR/1 and so on. If it is 0, DIR
	// itself is the only log directory.
	Dirs  int
	Extra []string // key=value lines of every node's configuration
	// Own, if not nil, returns additional configuration lines for one node. It is called in the
	// order of the node ids.
	Own func(id int32) []string
	// ZooKeeper is the value of zookeeper.connect. If it is set, ZooKeeper stores the metadata, and
	// no node has a controller listener.
	ZooKeeper string
	Binary    string // the gregor program to run; defaults to [Binary]
	Apache    bool   // run Apache Kafka instead, with Options.Fast
}

// Cluster is a set of gregor or Apache Kafka processes with the node ids 1 to n. Each node is both
// broker and controller.
type Cluster struct {
	Nodes       []*Server // Nodes[0] is node 1
	Controllers []string  // the addresses of the controllers' listeners; none on ZooKeeper
}

// patientSettings are timeouts that a busy machine does not reach, in place of defaults that it
// may reach. A test of these timeouts sets its own.
//
// Sessions and elections keep their defaults. After a kill, the controller waits for a session
// before it chooses among the remaining replicas, and a leader of the metadata log needs election
// timeouts to notice that it has no majority.
var patientSettings = []string{
	fmt.Sprint("log.dir.hang.timeout.ms=", Patience.Milliseconds()),
	fmt.Sprint("offsets.commit.timeout.ms=", Patience.Milliseconds()),
}

// StartCluster starts a cluster that stops with the test, and returns when every node serves. In a
// suite that runs against Apache Kafka, tests that need such a cluster are skipped.
func StartCluster(t testing.TB, o ClusterOptions) *Cluster {
	t.Helper()
	if o.Nodes == 0 {
		o.Nodes = 3
	}
	var voters []string
	options := make([]Options, o.Nodes)
	root := t.TempDir()
	for i := range options {
		if o.ZooKeeper != "" {
			options[i] = o.onZooKeeper(filepath.Join(root, fmt.Sprint(i+1)), FreePort(t), i+1)
			continue
		}
		client, quorum := FreePort(t), FreePort(t)
		voters = append(voters, fmt.Sprintf("%d@localhost:%d", i+1, quorum))
		options[i] = Options{
			Ours: !o.Apache, Apache: o.Apache, Fast: o.Apache, Dir: filepath.Join(root, fmt.Sprint(i+1)), Port: client, Extra: []string{
				fmt.Sprintf("node.id=%d", i+1),
				"process.roles=broker,controller",
				"controller.listener.names=CONTROLLER",
				fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d", client, quorum),
				fmt.Sprintf("offsets.topic.replication.factor=%d", o.Nodes),
				"default.replication.factor=" + fmt.Sprint(o.Nodes),
				"offsets.topic.num.partitions=6",
			},
		}
	}
	c := &Cluster{Nodes: make([]*Server, o.Nodes)}
	for _, v := range voters {
		_, addr, _ := strings.Cut(v, "@")
		c.Controllers = append(c.Controllers, addr)
	}
	if !o.Apache {
		Binary(t)
	}
	var wg sync.WaitGroup
	errs := make([]error, o.Nodes)
	for i := range options {
		if voters != nil {
			options[i].Extra = append(options[i].Extra, "controller.quorum.voters="+strings.Join(voters, ","))
		}
		var dirs []string
		for d := range o.Dirs {
			dirs = append(dirs, filepath.Join(options[i].Dir, fmt.Sprint(d)))
		}
		if dirs != nil {
			options[i].Extra = append(options[i].Extra, "log.dirs="+strings.Join(dirs, ","))
		}
		if !o.Apache && o.Binary == "" {
			options[i].Extra = append(options[i].Extra, patientSettings...)
		}
		options[i].Extra = append(options[i].Extra, o.Extra...)
		if o.Own != nil {
			options[i].Extra = append(options[i].Extra, o.Own(int32(i+1))...)
		}
		options[i].Binary = o.Binary
		wg.Go(func() { c.Nodes[i], errs[i] = start(t, options[i]) })
	}
	wg.Wait()
	for i, s := range c.Nodes {
		if s.Log != nil {
			KeepIfFailed(t, fmt.Sprintf("node %d", i+1), func() string { return s.Log() })
		}
	}
	t.Cleanup(func() {
		for i, s := range c.Nodes {
			if t.Failed() && s.Log != nil {
				t.Logf("log of node %d:\n%s", i+1, tail(s.Log(), 60))
			}
			s.Kill()
		}
	})
	for i, err := range errs {
		if err != nil {
			t.Fatalf("node %d: %v", i+1, err)
		}
	}
	awaitMetadata(c.Nodes[0].Port)
	return c
}

// StartController starts node 9 as the only controller of a cluster. It also returns the settings
// that make a node a broker of that cluster.
func StartController(t testing.TB, settings ...string) (controller *Server, ofBrokers []string) {
	t.Helper()
	port := FreePort(t)
	quorum := []string{"controller.listener.names=CONTROLLER", fmt.Sprint("controller.quorum.voters=9@localhost:", port)}
	own := []string{"node.id=9", "process.roles=controller", fmt.Sprint("listeners=CONTROLLER://localhost:", port)}
	controller = Start(t, Options{Ours: true, Port: port, Extra: slices.Concat(quorum, own, settings)})
	return controller, slices.Concat(quorum, []string{"process.roles=broker"})
}

// WaitForZooKeeper is a setting that lets a starting broker wait for ZooKeeper as long as a test
// waits. Without it, a test that shortens the session timeout also shortens this wait.
var WaitForZooKeeper = fmt.Sprint("zookeeper.connection.timeout.ms=", Patience.Milliseconds())

// onZooKeeper returns the options for a node of a cluster that runs on ZooKeeper.
func (o ClusterOptions) onZooKeeper(dir string, port, id int) Options {
	return Options{Ours: true, Dir: dir, Port: port, Extra: []string{
		fmt.Sprintf("node.id=%d", id),
		"zookeeper.connect=" + o.ZooKeeper,
		WaitForZooKeeper,
		fmt.Sprintf("offsets.topic.replication.factor=%d", o.Nodes),
		"default.replication.factor=" + fmt.Sprint(o.Nodes),
		"offsets.topic.num.partitions=6",
	}}
}

// Addrs are the addresses of all nodes.
func (c *Cluster) Addrs() (addrs []string) {
	for _, s := range c.Nodes {
		addrs = append(addrs, s.Addr)
	}
	return addrs
}

// Node returns a node by its id.
func (c *Cluster) Node(id int32) *Server { return c.Nodes[id-1] }
