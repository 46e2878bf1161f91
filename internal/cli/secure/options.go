package secure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/tool"
)

// Command returns the command `gregor secure`.
func Command() tool.Command {
	return tool.Command{
		Name: "secure", Summary: "Make certificates, users and settings for a cluster with TLS, SCRAM and ACLs.",
		Build: build, NoArgs: true,
	}
}

type options struct {
	dir, brokers, hosts, names, port, days, data *tool.Flag
	addNode, like, addClient, renew, relocate    *tool.Flag
}

func build(f *tool.Flags) tool.Action {
	o := &options{}
	o.dir = f.String("dir", "DIR", "Where to write the files. Nothing in it is overwritten.").Default("secure")
	o.brokers = f.Int("brokers", "N", "How many nodes, all on localhost.").Default("1")
	o.hosts = f.String("hosts", "host,...",
		"The machines of the nodes, by the names under which clients and other nodes reach them. The same name twice makes two nodes there.")
	o.names = f.String("names", "name,...", "More host names or addresses for the certificates, for example of a load balancer.")
	o.port = f.Int("port", "N", "The first port of a machine. Each node has three: for clients, for brokers, for controllers.").
		Default("9092")
	o.days = f.Int("days", "N", "How long the certificates of nodes are valid.").Default("365")
	o.data = f.String("data", "DIR", "Where the nodes keep their data, each in a directory of its own.").Default("data")
	o.addNode = f.String("add-node", "host",
		"Add a broker that runs on this host to the cluster in --dir. It gets the settings that the other brokers have in "+
			"their files there.")
	o.like = f.Int("like", "ID", "With --add-node: the broker whose settings the new one gets, if their files differ.")
	o.addClient = f.String("add-client", "user", "Add a client with a password of its own to the cluster in --dir.")
	o.renew = f.Switch("renew", "Replace the keys and certificates of the nodes in --dir.")
	o.relocate = f.Switch("relocate", "Correct the paths in the nodes' files after --dir was copied or renamed.")
	f.Examples = []string{
		"gregor secure",
		"gregor secure --dir /etc/kafka/secure --hosts kafka1,kafka2,kafka3 --data /var/lib/kafka",
		"gregor secure --dir /etc/kafka/secure --add-client alice",
	}
	return func(_ context.Context, io tool.IO) error { return o.run(io) }
}

func (o *options) run(io tool.IO) error {
	dir, err := filepath.Abs(o.dir.Value())
	if err != nil {
		return err
	}
	if n := o.days.Int(); n < 1 {
		return tool.Usagef("--days %d: must be at least 1", n)
	}
	if n := o.port.Int(); n < 1 || n > 65535-3*clusterdir.MaxNodes {
		return tool.Usagef("--port %d: must be from 1 to %d", n, 65535-3*clusterdir.MaxNodes)
	}
	for _, name := range properties.List(o.names.Value()) {
		if err := checkHost(strings.TrimPrefix(name, "*.")); err != nil {
			return err
		}
	}
	if o.like.Seen() && !o.addNode.Seen() {
		return tool.Usagef("--like needs --add-node")
	}
	changes := []*tool.Flag{o.addNode, o.addClient, o.renew, o.relocate}
	if i := slices.IndexFunc(changes, (*tool.Flag).Seen); i >= 0 {
		if err := tool.Exclude(changes[i], append(changes[i+1:], o.brokers, o.hosts)...); err != nil {
			return err
		}
		return o.change(dir, io)
	}
	return o.create(dir, io)
}

func (o *options) create(dir string, io tool.IO) error {
	if err := tool.Exclude(o.hosts, o.brokers); o.hosts.Seen() && err != nil {
		return err
	}
	data, err := filepath.Abs(o.data.Value())
	if err != nil {
		return err
	}
	hosts := properties.List(o.hosts.Value())
	if !o.hosts.Seen() {
		hosts = slices.Repeat([]string{"localhost"}, max(0, o.brokers.Int()))
	}
	if len(hosts) < 1 || len(hosts) > clusterdir.MaxNodes {
		return tool.Usagef("%d nodes: there must be from 1 to %d", len(hosts), clusterdir.MaxNodes)
	}
	for _, host := range hosts {
		if err := checkHost(host); err != nil {
			return err
		}
	}
	c := New(dir, data, Places(hosts, o.port.Int()))
	c.Names, c.Days = properties.List(o.names.Value()), o.days.Int()
	if err := c.Create(); err != nil {
		return err
	}
	return c.printCreated(io)
}

// change modifies an existing cluster: it adds a node or a client, renews the certificates, or
// corrects the paths.
func (o *options) change(dir string, io tool.IO) error {
	c, err := Open(dir)
	if err != nil {
		return err
	}
	c.Names, c.Days = properties.List(o.names.Value()), o.days.Int()
	if o.relocate.Seen() {
		return c.relocate(io)
	}
	// The nodes' configuration files may contain paths into another directory, as if dir had been
	// moved. Print a hint instead of changing the paths, because they may be correct inside a
	// container. Ignore nodes on other machines, which use their own copies of the files.
	hasMoved := slices.ContainsFunc(c.Nodes, func(n *clusterdir.Node) bool { return !isRemote(n) && c.FormerDir(n) != "" })
	if err := o.apply(c, io); err != nil {
		return err
	}
	if hasMoved {
		fmt.Fprintln(io.Out,
			"\nThe files of the nodes were written for another directory, and their paths were not changed. To correct them, run:",
			c.RelocationCommand())
	}
	return nil
}

func (c *Cluster) relocate(io tool.IO) error {
	var relocated []string
	for _, n := range c.Nodes {
		if former := c.Relocate(n); former != "" {
			relocated = append(relocated, n.RelocationText(former))
		}
	}
	if err := c.Save(); err != nil {
		return err
	}
	fmt.Fprintln(io.Out, cmp.Or(strings.Join(relocated, "\n"), "The directory has not moved. Nothing was changed."))
	return nil
}

func (o *options) apply(c *Cluster, io tool.IO) error {
	switch {
	case o.renew.Seen():
		if err := c.Renew(); err != nil {
			return err
		}
		return c.printRenewed(io)
	case o.addNode.Seen():
		return o.addBroker(c, io)
	case o.addClient.Seen():
		if err := c.AddClient(o.addClient.Value()); err != nil {
			return err
		}
		c.printClientAdded(o.addClient.Value(), io)
	}
	return nil
}

func (o *options) addBroker(c *Cluster, io tool.IO) (err error) {
	a := clusterdir.Addition{Host: o.addNode.Value()}
	if err := checkHost(a.Host); err != nil {
		return err
	}
	if o.port.Seen() {
		a.Port = o.port.Int()
	}
	if o.like.Seen() {
		a.Like = o.like.Int()
	}
	data := ""
	if o.data.Seen() {
		if data, err = filepath.Abs(o.data.Value()); err != nil {
			return err
		}
	}
	n, notes, err := c.AddNode(a, data)
	if err != nil {
		return err
	}
	return c.printNodeAdded(n, a.Host, notes, io)
}

// checkHost rejects a host name that would result in unusable settings or certificates.
func checkHost(host string) error {
	if host == "" || strings.ContainsAny(host, " /\\=\n\t*[]@,") {
		return tool.Usagef("%q is not a host name or an address", host)
	}
	if strings.Count(host, ":") == 1 {
		return errors.New("give host names without ports, such as kafka1: " + host)
	}
	return nil
}
