package clusterdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const (
	// MaxNodes is how many nodes a new cluster may have.
	MaxNodes = 50
	// MaxVoters is the maximum number of controllers in a new cluster.
	MaxVoters = 5
	// StoreSuffix is appended to the data directory's path to name the directory that `gregor up
	// --tiered` uses as its remote store. The store cannot be inside the data directory: a log
	// directory may contain only partitions, and the store must survive the loss of the local data.
	StoreSuffix = "-tiered"
)

// Kind is the prefix of a cluster's node names. It distinguishes secured clusters from plaintext
// clusters.
type Kind string

// The kinds of clusters. Each value is the prefix of the cluster's node names.
const (
	Plain   Kind = "broker-"
	Secured Kind = "node-"
)

const fileSuffix = ".properties"

// Cluster is the set of nodes whose properties files are in one directory.
type Cluster struct {
	Dir   string // an absolute path
	Kind  Kind
	Nodes []*Node // sorted by id
}

// Open reads the node files in dir. If dir does not exist, it returns a cluster without nodes.
func Open(dir string, kind Kind) (*Cluster, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	c := &Cluster{Dir: dir, Kind: kind}
	for _, entry := range entries {
		n := c.nodeOfFile(entry.Name())
		if n == nil {
			continue
		}
		if err := n.read(); err != nil {
			return nil, err
		}
		c.insert(n)
	}
	return c, nil
}

// nodeOfFile returns an empty Node for a file name such as broker-1.properties, or nil if the name
// does not have that form.
func (c *Cluster) nodeOfFile(name string) *Node {
	id, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(name, string(c.Kind)), fileSuffix))
	n := c.NewNode(id)
	if err != nil || name != n.Name+fileSuffix {
		return nil
	}
	return n
}

func (c *Cluster) insert(n *Node) {
	c.Nodes = append(c.Nodes, n)
	slices.SortFunc(c.Nodes, func(a, b *Node) int { return a.ID - b.ID })
}

// NewNode returns a node without settings. It does not add the node to c.Nodes.
func (c *Cluster) NewNode(id int) *Node {
	name := string(c.Kind) + strconv.Itoa(id)
	return &Node{ID: id, Name: name, File: filepath.Join(c.Dir, name+fileSuffix), mode: Public}
}

// Brokers returns all nodes except the dedicated controllers.
func (c *Cluster) Brokers() []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return n.Get("process.roles") == "controller" })
}

// Bootstrap returns the addresses for clients.
func (c *Cluster) Bootstrap() (addresses []string) {
	for _, n := range c.Brokers() {
		addresses = append(addresses, n.ForClients().Address())
	}
	return addresses
}

// Save writes the nodes' properties files, skipping those that are unchanged.
func (c *Cluster) Save() error {
	for _, n := range c.Nodes {
		if err := n.Save(); err != nil {
			return err
		}
	}
	return nil
}

// Quorum returns the key=value settings that make node id a member of a cluster. controllers[i] is
// the controller address of node i+1, and the first MaxVoters nodes become voters. listeners are
// the node's broker listeners.
func Quorum(id int, controllers []Listener, listeners ...Listener) []string {
	var voters []string
	roles := "broker"
	for i, l := range controllers[:min(len(controllers), MaxVoters)] {
		voters = append(voters, fmt.Sprintf("%d@%s", i+1, l.Address()))
		if i+1 == id {
			roles = "broker,controller"
			listeners = append(listeners, l)
		}
	}
	var bound []Listener
	for _, l := range listeners {
		bound = append(bound, Listener{l.Name, bindHost(l.Host), l.Port})
	}
	return []string{
		"node.id=" + strconv.Itoa(id),
		"process.roles=" + roles,
		"controller.quorum.voters=" + strings.Join(voters, ","),
		"controller.listener.names=" + controllers[0].Name,
		"listeners=" + JoinListeners(bound...),
	}
}

// Replication returns the replication factors and minimum ISR sizes for a cluster of the given
// size, as key=value settings.
func Replication(brokers int) (settings []string) {
	replicas := min(3, brokers)
	for _, of := range []string{"default", "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		settings = append(settings, fmt.Sprintf("%s.replication.factor=%d", of, replicas))
	}
	for _, key := range []string{"min.insync.replicas", "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr"} {
		settings = append(settings, fmt.Sprintf("%s=%d", key, max(1, replicas-1)))
	}
	return settings
}
