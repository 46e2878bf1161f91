package secure

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/config"
)

// Open finds the nodes of a cluster that Create has made.
func Open(dir string) (*Cluster, error) {
	c := &Cluster{Dir: dir}
	files, err := filepath.Glob(filepath.Join(dir, "node-*.properties"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		n, data, err := readNode(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		c.Nodes, c.Data = append(c.Nodes, n), data
	}
	if len(c.Nodes) == 0 {
		return nil, fmt.Errorf("%s has no cluster of gregor secure: %w", filepath.Join(dir, "node-1.properties"), fs.ErrNotExist)
	}
	slices.SortFunc(c.Nodes, func(a, b Node) int { return a.ID - b.ID })
	return c, nil
}

func readNode(file string) (n Node, data string, err error) {
	props, err := config.ReadProperties(file)
	if err != nil {
		return n, "", err
	}
	if n.ID, err = strconv.Atoi(props["node.id"]); err != nil {
		return n, "", errors.New("node.id is not a number")
	}
	for _, l := range strings.Split(props["advertised.listeners"]+","+props["listeners"], ",") {
		name, address, _ := strings.Cut(strings.TrimSpace(l), "://")
		host, port, err := net.SplitHostPort(address)
		number, _ := strconv.Atoi(port)
		if err != nil || number == 0 {
			return n, "", fmt.Errorf("listener %q has no host and port", l)
		}
		switch name {
		case clientsListener:
			n.Clients = number
			if n.Host == "" {
				n.Host = host
			}
		case brokersListener:
			n.Brokers = number
		case controllersListener:
			n.Controllers, n.Controller = number, true
		}
	}
	if n.Host == "" {
		return n, "", errors.New("there is no listener " + clientsListener)
	}
	return n, filepath.Dir(props["log.dirs"]), nil
}

// AddNode writes the files of one more broker.
func (c *Cluster) AddNode(host string, port int) (Node, error) {
	ca, err := readAuthority(c.Dir)
	if err != nil {
		return Node{}, err
	}
	n := newNode(c.Nodes, c.Nodes[len(c.Nodes)-1].ID+1, host, port)
	c.Nodes = append(c.Nodes, n)
	return n, c.writeNode(c.Dir, n, ca, time.Now())
}

// userName are names that can be the name of a file, and need no quotes in properties.
var userName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]*$`)

// UserFile has a user for kafka-configs --add-config-file.
func (c *Cluster) UserFile(user string) string { return filepath.Join(c.Dir, "clients", user+".user") }

// AddClient writes the settings of a client with a new password, and the file that adds its user to the cluster.
func (c *Cluster) AddClient(user string) error {
	if !userName.MatchString(user) {
		return fmt.Errorf("--add-client %q: use letters, digits, dots, dashes, underscores and @", user)
	}
	ca, err := os.ReadFile(filepath.Join(c.Dir, "ca.pem"))
	if err != nil {
		return err
	}
	password := rand.Text()
	if err := writeNew(c.Client(user), c.clientProperties(user, password, ca), secret); err != nil {
		return err
	}
	return writeNew(c.UserFile(user), []byte(mechanism+"=password="+password+"\n"), secret)
}

// Renew replaces the keys and certificates of all nodes. They are for the same hosts as before.
func (c *Cluster) Renew() error {
	ca, err := readAuthority(c.Dir)
	if err != nil {
		return err
	}
	for _, n := range c.Nodes {
		file := filepath.Join(c.Dir, n.name()+".pem")
		old, err := readCertificate(file)
		if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s does not exist; renew certificates where all files of the cluster are", file)
		}
		if err != nil {
			return err
		}
		store, err := ca.issue(namesOf(old), c.Days, time.Now())
		if err != nil {
			return err
		}
		if err := replace(file, store); err != nil {
			return err
		}
	}
	return nil
}
