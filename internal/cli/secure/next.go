package secure

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/profile"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// printCreated prints the instructions for starting a new cluster.
func (c *Cluster) printCreated(io tool.IO) error {
	fmt.Fprintf(io.Out, "Made %s: certificates and settings of %s, and the user %s, who may do everything.\n",
		tool.FromHere(c.Dir), words.Count(len(c.Nodes), "node"), adminUser)
	if slices.ContainsFunc(c.Nodes, isRemote) {
		fmt.Fprintf(io.Out, "\nCopy ca.pem, format.args and the files of a node to its machine, to %s there, too.\n", c.Dir)
	}
	if strings.HasPrefix(c.Nodes[0].Get("log.dirs"), "file:") {
		fmt.Fprint(io.Out,
			"\nlog.dirs is written as a URL, because a comma or a ${ cannot stand there. Apache Kafka would need another --data.\n")
	}
	fmt.Fprint(io.Out, "\nStart each node:\n\n")
	for _, n := range c.Nodes {
		c.printStart(n, io)
	}
	fmt.Fprintf(io.Out, "\nThen try it:\n\n  %s\n\n", c.adminCommand(tool.ScriptPath("kafka-topics.sh"), "--list"))
	fmt.Fprintf(io.Out, "To leave these options out, add a profile:\n\n  %s\n\n", profile.AddCommand("secure", c.Admin(), nil))
	fmt.Fprint(io.Out, "Keep ca.key safe: who has it can make certificates. Delete format.args when all nodes are formatted.\n")
	return c.printExpiry(c.Nodes, io)
}

func isRemote(n *clusterdir.Node) bool { return !config.IsLoopback(n.Host()) }

func (c *Cluster) adminCommand(script string, args ...string) string {
	login := []string{"--bootstrap-server", c.Bootstrap()[0], "--command-config", tool.FromHere(c.Admin())}
	return script + " " + words.Command(append(login, args...)...)
}

// printStart prints the commands that format and start a node. It omits the format command if the
// file format.args is missing. The operator deletes that file after formatting the first nodes, and
// later brokers get the cluster id from the controllers.
func (c *Cluster) printStart(n *clusterdir.Node, io tool.IO) {
	path := tool.FromHere
	if isRemote(n) { // Relative paths would be wrong on another machine.
		path = filepath.Clean
	}
	if args, exists := c.FormatArgs(); exists {
		fmt.Fprintf(io.Out, "  %s %s\n", tool.ScriptPath("kafka-storage.sh"),
			words.Command("format", "--config", path(n.File), "@"+path(args)))
	}
	fmt.Fprintf(io.Out, "  %s %s\n", tool.ScriptPath("kafka-server-start.sh"), words.Command(path(n.File)))
}

func (c *Cluster) printNodeAdded(n *clusterdir.Node, host string, notes []string, io tool.IO) error {
	fmt.Fprintf(io.Out,
		"Made the certificate and settings of node %d. It has what the brokers' files in %s say, and keeps its data in %s.\n",
		n.ID, tool.FromHere(c.Dir), strings.Join(n.Dirs(), " and "))
	if slices.ContainsFunc(c.Nodes, isRemote) {
		notes = append(notes,
			"If you have changed settings only on the nodes' machines, such as the retention, make the same changes for this node.")
	}
	if isRemote(n) {
		files := "ca.pem"
		if _, exists := c.FormatArgs(); exists {
			files += ", format.args"
		}
		notes = append(notes, fmt.Sprintf("Copy %s, %s.pem and %[2]s.properties to %s on %s, and any other file that the settings name.",
			files, n.Name, c.Dir, host))
	}
	for _, note := range notes {
		fmt.Fprintln(io.Out, note)
	}
	fmt.Fprintf(io.Out, "\nStart it on %s:\n\n", host)
	c.printStart(n, io)
	return c.printExpiry([]*clusterdir.Node{n}, io)
}

func (c *Cluster) printClientAdded(user string, io tool.IO) {
	fmt.Fprintf(io.Out,
		"Made %s, which has all that the client needs. Add its user to the cluster, and give it permissions:\n\n  %s\n  %s\n",
		tool.FromHere(c.Client(user)),
		c.adminCommand(tool.ScriptPath("kafka-configs.sh"), "--alter", "--entity-type", "users", "--entity-name", user,
			"--add-config-file", tool.FromHere(c.UserFile(user))),
		c.adminCommand(tool.ScriptPath("kafka-acls.sh"), "--add", "--allow-principal", "User:"+user, "--producer", "--topic", "TOPIC"))
}

func (c *Cluster) printRenewed(io tool.IO) error {
	fmt.Fprintf(io.Out, "Renewed the certificates of %s in %s for %d days.",
		words.Count(len(c.Nodes), "node"), tool.FromHere(c.Dir), c.Days)
	copies := ""
	for _, n := range c.Nodes {
		switch used := n.Get(clusterdir.KeyStoreKey); {
		case used == "" || !strings.EqualFold(n.Get("ssl.keystore.type"), "PEM"):
			copies += fmt.Sprintf("  nothing to node %d, which has another kind of key store: renew that one yourself\n", n.ID)
		case isRemote(n) || !tool.SameFile(used, c.keyStore(n)):
			copies += fmt.Sprintf("  %s to %s on %s\n", tool.FromHere(c.keyStore(n)), used, cmp.Or(n.Host(), "its machine"))
		}
	}
	if copies != "" {
		fmt.Fprintf(io.Out, " They have no effect until you copy them:\n\n%s\nA node that runs then uses its new file within seconds.\n",
			copies)
	} else {
		fmt.Fprintln(io.Out, " Nodes that run use them within seconds.")
	}
	return c.printExpiry(c.Nodes, io)
}

// printExpiry prints when the newly issued certificates of nodes expire.
func (c *Cluster) printExpiry(nodes []*clusterdir.Node, io tool.IO) error {
	ca, err := readCertificate(filepath.Join(c.Dir, "ca.pem"))
	if err != nil {
		return err
	}
	node, err := readCertificate(c.keyStore(nodes[0]))
	if err != nil {
		return err
	}
	which := "The certificates of the nodes expire"
	if len(nodes) == 1 {
		which = fmt.Sprintf("The certificate of node %d expires", nodes[0].ID)
	}
	fmt.Fprintf(io.Out, "\n%s on %s, and the authority on %s. Before that, run: %s\nThe nodes and gregor doctor warn 30 days ahead.\n",
		which, node.NotAfter.Format(time.DateOnly), ca.NotAfter.Format(time.DateOnly),
		tool.ProgramPath()+" secure --renew --dir "+words.Command(tool.FromHere(c.Dir)))
	return nil
}
