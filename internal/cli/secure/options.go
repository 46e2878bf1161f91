package secure

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/cli/tool"
)

// Command is `gregor secure`.
func Command() tool.Command {
	return tool.Command{
		Name: "secure", Summary: "Make certificates, users and settings for a cluster with TLS, SCRAM and ACLs.",
		Build: build, NoArgs: true,
	}
}

type options struct {
	dir, brokers, hosts, names, port, days, data *tool.Flag
	addNode, addClient, renew                    *tool.Flag
}

const (
	defaultPort = 9092
	maxNodes    = 50
)

func build(f *tool.Flags) tool.Action {
	o := &options{}
	o.dir = f.String("dir", "DIR", "Where to write the files. Nothing in it is overwritten.").Default("secure")
	o.brokers = f.Int("brokers", "N", "How many nodes, all on localhost.").Default("1")
	o.hosts = f.String("hosts", "host,...", "The machines of the nodes, by the names under which clients and other nodes reach them. The same name twice makes two nodes there.")
	o.names = f.String("names", "name,...", "More host names or addresses for the certificates, for example of a load balancer.")
	o.port = f.Int("port", "N", "The first port of a machine. Each node has three: for clients, for brokers, for controllers.").Default(fmt.Sprint(defaultPort))
	o.days = f.Int("days", "N", "How long the certificates of nodes are valid.").Default("365")
	o.data = f.String("data", "DIR", "Where the nodes keep their data, each in a directory of its own.").Default("data")
	o.addNode = f.String("add-node", "host", "Add a broker on this machine to the cluster in --dir.")
	o.addClient = f.String("add-client", "user", "Add a client with a password of its own to the cluster in --dir.")
	o.renew = f.Switch("renew", "Replace the keys and certificates of the nodes in --dir.")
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
	if n := o.port.Int(); n < 1 || n > 65535-3*maxNodes {
		return tool.Usagef("--port %d: must be from 1 to %d", n, 65535-3*maxNodes)
	}
	for _, later := range []*tool.Flag{o.addNode, o.addClient, o.renew} {
		if !later.Seen() {
			continue
		}
		if err := tool.Exclude(later, append([]*tool.Flag{o.brokers, o.hosts}, slices.DeleteFunc([]*tool.Flag{o.addNode, o.addClient, o.renew}, func(f *tool.Flag) bool { return f == later })...)...); err != nil {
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
	hosts := list(o.hosts.Value())
	if !o.hosts.Seen() {
		hosts = slices.Repeat([]string{"localhost"}, max(0, o.brokers.Int()))
	}
	if len(hosts) < 1 || len(hosts) > maxNodes {
		return tool.Usagef("%d nodes: there must be from 1 to %d", len(hosts), maxNodes)
	}
	c := &Cluster{Dir: dir, Data: data, Names: list(o.names.Value()), Days: o.days.Int(), Nodes: NewNodes(hosts, o.port.Int())}
	if err := c.check(); err != nil {
		return err
	}
	if err := c.Create(); err != nil {
		return err
	}
	where := tool.FromHere(dir)
	fmt.Fprintf(io.Out, "Made %s: certificates and settings of %d node%s, and the user %s, who may do everything.\n", where, len(c.Nodes), tool.Plural(len(c.Nodes)), adminUser)
	if !isLocal(c.Nodes[0].Host) {
		fmt.Fprintf(io.Out, "\nCopy ca.pem, format.args and the files of a node to its machine, to %s there, too.\n", dir)
	}
	fmt.Fprintf(io.Out, "\nStart each node:\n\n")
	for _, n := range c.Nodes {
		o.start(c, n, io)
	}
	fmt.Fprintf(io.Out, `
Then try it:

  %s --bootstrap-server %s --command-config %s --list

Keep ca.key safe: who has it can make certificates. Delete format.args when all nodes are formatted.
`, tool.ScriptPath("kafka-topics.sh"), c.Nodes[0].at(c.Nodes[0].Clients, c.Nodes[0].Host), tool.FromHere(c.Admin()))
	return c.sayExpiry(c.Nodes, io)
}

func (o *options) start(c *Cluster, n Node, io tool.IO) {
	file := tool.FromHere(c.File(n.ID))
	fmt.Fprintf(io.Out, "  %s format --config %s @%s\n", tool.ScriptPath("kafka-storage.sh"), file, tool.FromHere(c.FormatArgs()))
	fmt.Fprintf(io.Out, "  %s %s\n", tool.ScriptPath("kafka-server-start.sh"), file)
}

// change adds to a cluster, or renews its certificates.
func (o *options) change(dir string, io tool.IO) error {
	c, err := Open(dir)
	if err != nil {
		return err
	}
	c.Names, c.Days = list(o.names.Value()), o.days.Int()
	switch {
	case o.renew.Seen():
		if err := c.Renew(); err != nil {
			return err
		}
		fmt.Fprintf(io.Out, "Renewed the certificates of %d node%s in %s for %d days. Nodes that run use them within seconds.\n", len(c.Nodes), tool.Plural(len(c.Nodes)), tool.FromHere(dir), c.Days)
		return c.sayExpiry(c.Nodes, io)
	case o.addNode.Seen():
		if err := checkHost(o.addNode.Value()); err != nil {
			return err
		}
		n, err := c.AddNode(o.addNode.Value(), o.port.Int())
		if err != nil {
			return err
		}
		fmt.Fprintf(io.Out, "Made the certificate and settings of node %d. Start it on %s:\n\n", n.ID, n.Host)
		o.start(c, n, io)
		return c.sayExpiry([]Node{n}, io)
	default:
		user := o.addClient.Value()
		if err := c.AddClient(user); err != nil {
			return err
		}
		configs := fmt.Sprintf("--bootstrap-server %s --command-config %s", c.Nodes[0].at(c.Nodes[0].Clients, c.Nodes[0].Host), tool.FromHere(c.Admin()))
		fmt.Fprintf(io.Out, `Made %[1]s, which has all that the client needs. Add its user to the cluster, and give it permissions:

  %[2]s %[3]s --alter --entity-type users --entity-name %[4]s --add-config-file %[5]s
  %[6]s %[3]s --add --allow-principal User:%[4]s --producer --topic TOPIC
`, tool.FromHere(c.Client(user)), tool.ScriptPath("kafka-configs.sh"), configs, user, tool.FromHere(c.UserFile(user)), tool.ScriptPath("kafka-acls.sh"))
	}
	return nil
}

// sayExpiry says when the certificates expire that were just made for these nodes.
func (c *Cluster) sayExpiry(nodes []Node, io tool.IO) error {
	ca, err := readCertificate(filepath.Join(c.Dir, "ca.pem"))
	if err != nil {
		return err
	}
	node, err := readCertificate(filepath.Join(c.Dir, nodes[0].name()+".pem"))
	if err != nil {
		return err
	}
	which := "The certificates of the nodes expire"
	if len(nodes) == 1 {
		which = fmt.Sprintf("The certificate of node %d expires", nodes[0].ID)
	}
	fmt.Fprintf(io.Out, "\n%s on %s, and the authority on %s. Before that, run: %s\nThe nodes and gregor doctor warn 30 days ahead.\n",
		which, node.NotAfter.Format(time.DateOnly), ca.NotAfter.Format(time.DateOnly), "gregor secure --renew --dir "+tool.FromHere(c.Dir))
	return nil
}

// check refuses names that would make settings or certificates that nobody can use.
func (c *Cluster) check() error {
	for _, n := range c.Nodes {
		if err := checkHost(n.Host); err != nil {
			return err
		}
	}
	for _, name := range c.Names {
		if err := checkHost(strings.TrimPrefix(name, "*.")); err != nil {
			return err
		}
	}
	return nil
}

func checkHost(host string) error {
	if host == "" || strings.ContainsAny(host, " /\\=\n\t*[]@") {
		return tool.Usagef("%q is not a host name or an address", host)
	}
	if strings.Count(host, ":") == 1 {
		return errors.New("give host names without ports, such as kafka1: " + host)
	}
	return nil
}

// list splits a list with commas.
func list(text string) (items []string) {
	for _, item := range strings.Split(text, ",") {
		item = strings.TrimSpace(item)
		if item != "" {
			items = append(items, item)
		}
	}
	return items
}
