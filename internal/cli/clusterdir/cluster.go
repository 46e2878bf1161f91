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
	// MaxVoters is how many nodes of a new cluster are controllers too.
	MaxVoters = 5
	// StoreSuffix makes the name of the store of gregor up --tiered from that of the data. The store lies beside the data: a log
	// directory may hold nothing but partitions, and a restore needs the store when the data is gone.
	StoreSuffix = "-tiered"
)

// Kind is the beginning of the names of a cluster's nodes.
type Kind string

// The kinds of clusters.
const (
	Plain   Kind = "broker-"
	Secured Kind = "node-"
)

const fileSuffix = ".properties"

// Cluster is the nodes whose files are in one directory.
type Cluster struct {
	Dir   string // absolute
	Kind  Kind
	Nodes []*Node // by id
}

// Open reads the files of a directory. One that does not exist has no nodes.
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

// nodeOfFile returns a node without settings, or nil if no node has a file of that name.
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

// NewNode returns a node without settings, which is not yet among the Nodes.
func (c *Cluster) NewNode(id int) *Node {
	name := string(c.Kind) + strconv.Itoa(id)
	return &Node{ID: id, Name: name, File: filepath.Join(c.Dir, name+fileSuffix), mode: Public}
}

// Brokers returns the nodes that are not only controllers.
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

// Save writes the files that are new or have changed.
func (c *Cluster) Save() error {
	for _, n := range c.Nodes {
		if err := n.Save(); err != nil {
			return err
		}
	}
	return nil
}

// Quorum returns the settings, as key=value, that make a node a member of a cluster. controllers has an address for each node from
// id 1 on, of which those of the voters are used. listeners are those of this node as a broker.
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

// Replication returns the settings, as key=value, that say on how many of these brokers a record is.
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
