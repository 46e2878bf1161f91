package secure

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"gregor/internal/metadata"
)

// Cluster is a cluster and where its files are. Dir and Data are absolute.
type Cluster struct {
	Dir   string
	Data  string   // each node has a directory below it
	Names []string // more host names and addresses for the certificates of all nodes
	Days  int      // how long certificates of nodes are valid
	Nodes []Node
}

// Node is one node, and its ports.
type Node struct {
	ID                            int
	Host                          string
	Clients, Brokers, Controllers int
	Controller                    bool
}

// The first nodes are controllers, too; of more than these only the first.
const maxControllers = 5

// NewNodes gives each host a node. Each node has three ports from a first one on; those that share a host come one after the other.
func NewNodes(hosts []string, port int) (nodes []Node) {
	for i, host := range hosts {
		nodes = append(nodes, newNode(nodes, i+1, host, port))
		nodes[i].Controller = i < maxControllers
	}
	return nodes
}

func newNode(others []Node, id int, host string, port int) Node {
	for _, o := range others {
		if o.Host == host {
			port = max(port, o.Clients+3, o.Brokers+2, o.Controllers+1)
		}
	}
	return Node{ID: id, Host: host, Clients: port, Brokers: port + 1, Controllers: port + 2}
}

func (n Node) name() string { return "node-" + strconv.Itoa(n.ID) }

// File is where the settings of a node are.
func (c *Cluster) File(id int) string {
	return filepath.Join(c.Dir, fmt.Sprintf("node-%d.properties", id))
}

// FormatArgs is the file with arguments for kafka-storage.
func (c *Cluster) FormatArgs() string { return filepath.Join(c.Dir, "format.args") }

// Client is where the settings of a client are.
func (c *Cluster) Client(user string) string {
	return filepath.Join(c.Dir, "clients", user+".properties")
}

// Admin is where the settings of the user are who may do everything.
func (c *Cluster) Admin() string { return c.Client(adminUser) }

// Create writes the files of a new cluster. Either all of them are there afterwards, or none.
func (c *Cluster) Create() error {
	if files, err := os.ReadDir(c.Dir); err == nil && len(files) > 0 {
		return fmt.Errorf("%s is not empty, and nothing in it was changed. Use another directory with --dir, add to this cluster with --add-node or --add-client, "+
			"or renew its certificates with --renew", c.Dir)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(c.Dir), 0o755); err != nil {
		return err
	}
	part, err := os.MkdirTemp(filepath.Dir(c.Dir), filepath.Base(c.Dir)+".*.tmp") // only for its owner
	if err != nil {
		return err
	}
	defer os.RemoveAll(part) // nothing is there after the rename
	if err := c.writeAll(part); err != nil {
		return err
	}
	if err := os.Remove(c.Dir); err != nil && !errors.Is(err, fs.ErrNotExist) { // it is empty
		return err
	}
	return os.Rename(part, c.Dir)
}

func (c *Cluster) writeAll(dir string) error {
	now := time.Now()
	ca, err := newAuthority(c.Days, now)
	if err != nil {
		return err
	}
	key, err := ca.KeyPEM()
	if err != nil {
		return err
	}
	password := rand.Text()
	files := []struct {
		name string
		text []byte
		mode fs.FileMode
	}{
		{"ca.key", key, secret},
		{"ca.pem", ca.CertPEM(), public},
		{"format.args", fmt.Appendf(nil, "--cluster-id\n%s\n--add-scram\n%s=[name=%s,password=%s]\n", metadata.NewUUID(), mechanism, adminUser, password), secret},
		{filepath.Join("clients", adminUser+".properties"), c.clientProperties(adminUser, password, ca.CertPEM()), secret},
	}
	if err := os.Mkdir(filepath.Join(dir, "clients"), 0o700); err != nil {
		return err
	}
	for _, f := range files {
		if err := writeNew(filepath.Join(dir, f.name), f.text, f.mode); err != nil {
			return err
		}
	}
	for _, n := range c.Nodes {
		if err := c.writeNode(dir, n, ca, now); err != nil {
			return err
		}
	}
	return nil
}

// writeNode writes the certificate and the settings of a node.
func (c *Cluster) writeNode(dir string, n Node, ca *authority, now time.Time) error {
	store, err := ca.issue(c.namesFor(n), c.Days, now)
	if err != nil {
		return err
	}
	if err := writeNew(filepath.Join(dir, n.name()+".pem"), store, secret); err != nil {
		return err
	}
	return writeNew(filepath.Join(dir, n.name()+".properties"), c.nodeProperties(n), public)
}

// namesFor are the host names and addresses that a node's certificate is for.
func (c *Cluster) namesFor(n Node) []string {
	names := []string{n.Host}
	if isLocal(n.Host) {
		names = append(names, "localhost", "127.0.0.1", "::1")
	}
	names = append(names, c.Names...)
	slices.Sort(names)
	return slices.Compact(names)
}
