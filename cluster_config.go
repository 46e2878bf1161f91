package gregor

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// ClusterConfig has the settings of a cluster. The zero ClusterConfig is three nodes without TLS
// and logins. Their data is deleted when the cluster is closed.
type ClusterConfig struct {
	// Nodes is the number of nodes. The default is 3. More than half of them must be up to elect
	// leaders and create topics.
	Nodes int

	// Dir is the parent of the nodes' data directories. A later cluster with the same number of
	// nodes can reuse it. If Dir is empty, the data is in a temporary directory that Close removes.
	Dir string

	// TLS makes the nodes require TLS from clients. The cluster creates its own certificates: see
	// [Cluster.TLSConfig].
	TLS bool

	// Users maps user names to passwords. If it is not empty, clients must log in with PLAIN,
	// SCRAM-SHA-256 or SCRAM-SHA-512.
	Users map[string]string

	// Properties are the settings of all nodes, as in Kafka's server.properties. The cluster
	// chooses the ids, roles, listeners and directories itself, and refuses settings for them.
	Properties map[string]string

	// NodeProperties are settings of single nodes by id, such as broker.rack. They override
	// Properties.
	NodeProperties map[int32]map[string]string

	// Log receives the logs of all nodes, one line at a time, each prefixed with the node id. If
	// Log is nil, nothing is logged.
	Log io.Writer

	// LogLevel is the lowest level that is logged: TRACE, DEBUG, INFO, WARN or ERROR. The default
	// is INFO.
	LogLevel string

	// SchemaRegistry turns on the schema registry of each node: see [Cluster.RegistryURLs]. The
	// registry uses HTTPS if TLS is set, and requires a login if Users is set.
	SchemaRegistry bool
}

// The names of a node's listeners. Clients have a separate listener, so that faults injected into
// their requests do not affect replication.
const (
	clientListener     = "CLIENTS"
	brokerListener     = "BROKERS"
	controllerListener = "CONTROLLER"
)

func nodeDir(id int32) string { return fmt.Sprint("node-", id) }

func (c ClusterConfig) check() error {
	if c.Nodes < 1 {
		return fmt.Errorf("ClusterConfig.Nodes is %d; use 1 or more", c.Nodes)
	}
	for id := range c.NodeProperties {
		if id < 1 || int(id) > c.Nodes {
			return fmt.Errorf("ClusterConfig.NodeProperties has node %d; the ids are 1 to %d", id, c.Nodes)
		}
	}
	for _, props := range append(slices.Collect(maps.Values(c.NodeProperties)), c.Properties) {
		for key := range props {
			if key == registryKey && c.SchemaRegistry {
				return fmt.Errorf("with ClusterConfig.SchemaRegistry a cluster chooses %s itself; remove the property", key)
			}
			switch key {
			case "node.id", "broker.id", "process.roles", "zookeeper.connect",
				"controller.quorum.voters", "controller.quorum.bootstrap.servers",
				"listeners", "advertised.listeners", "listener.security.protocol.map", "controller.listener.names",
				"inter.broker.listener.name", "security.inter.broker.protocol", "log.dir", "log.dirs", "metadata.log.dir":
				return fmt.Errorf("a cluster chooses %s itself; remove the property, or start each node with gregor.Start", key)
			}
		}
	}
	for user, password := range c.Users {
		if user == "" || password == "" {
			return fmt.Errorf("ClusterConfig.Users: user %q needs a name and a password", user)
		}
	}
	return c.checkDir()
}

// checkDir refuses a directory that was used by a cluster of another size. With a different set of
// voters, a majority might lack the metadata.
func (c ClusterConfig) checkDir() error {
	if strings.Contains(c.Dir, ",") {
		return fmt.Errorf("ClusterConfig.Dir %q has a comma, which separates the directories in log.dirs; use another name", c.Dir)
	}
	entries, _ := os.ReadDir(c.Dir) // The nodes create the directory, or report why they cannot.
	had := 0
	for _, e := range entries {
		if text, ok := strings.CutPrefix(e.Name(), "node-"); ok {
			id, _ := strconv.Atoi(text)
			had = max(had, id)
		}
	}
	if had != 0 && had != c.Nodes {
		return fmt.Errorf("%s has the data of %d nodes, not of %d; change ClusterConfig.Nodes, or use another directory",
			c.Dir, had, c.Nodes)
	}
	return nil
}

// properties returns the settings of a node.
func (c ClusterConfig) properties(n *Node, certs *certificates) map[string]string {
	var voters []string
	for _, v := range n.cluster.nodes {
		voters = append(voters, fmt.Sprintf("%d@%s", v.id, v.controllerAddr))
	}
	p := map[string]string{
		"node.id":                    fmt.Sprint(n.id),
		"process.roles":              "broker,controller",
		"controller.quorum.voters":   strings.Join(voters, ","),
		"controller.listener.names":  controllerListener,
		"inter.broker.listener.name": brokerListener,
		"listeners": clientListener + "://" + n.addr + "," + brokerListener +
			"://" + n.brokerAddr + "," + controllerListener + "://" + n.controllerAddr,
		"log.dirs":                         n.dir,
		"group.initial.rebalance.delay.ms": "0",
	}
	replicas := min(3, c.Nodes)
	p["default.replication.factor"] = strconv.Itoa(replicas)
	for _, topic := range []string{"offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		p[topic+".replication.factor"] = strconv.Itoa(replicas)
		p[topic+".num.partitions"] = strconv.Itoa(c.Nodes) // Kafka's default of 50 would slow down tests.
	}
	for _, key := range []string{"min.insync.replicas", "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr"} {
		p[key] = strconv.Itoa(max(1, replicas-1))
	}
	clients, nodes := c.secureClients(p, certs), "PLAINTEXT"
	maps.Copy(p, c.Properties)
	maps.Copy(p, c.NodeProperties[n.id])
	if c.SchemaRegistry {
		c.addRegistry(p, n.registryURL)
	}
	if clients != "PLAINTEXT" || c.Properties["authorizer.class.name"] != "" {
		nodes = secureNodes(p, certs)
	}
	p["listener.security.protocol.map"] = clientListener + ":" + clients + "," +
		brokerListener + ":" + nodes + "," + controllerListener + ":" + nodes
	return p
}

// secureClients adds the settings of the listener for clients, and returns its protocol.
func (c ClusterConfig) secureClients(p map[string]string, certs *certificates) (protocol string) {
	protocol = "PLAINTEXT"
	if c.TLS {
		protocol = "SSL"
		certs.addTo(p, "")
	}
	if len(c.Users) == 0 {
		return protocol
	}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "$", `\044`).Replace
	plain := "org.apache.kafka.common.security.plain.PlainLoginModule required"
	for user, password := range c.Users {
		plain += fmt.Sprintf(` "user_%s"="%s"`, escape(user), escape(password))
	}
	const scram = "org.apache.kafka.common.security.scram.ScramLoginModule required"
	p["sasl.enabled.mechanisms"] = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"
	for mechanism, module := range map[string]string{"plain": plain, "scram-sha-256": scram, "scram-sha-512": scram} {
		p[config.ListenerPrefix(clientListener)+mechanism+".sasl.jaas.config"] = module + ";"
	}
	return "SASL_" + protocol
}

// secureNodes configures mutual TLS on the listeners between nodes, so that clients cannot use
// these listeners to bypass logins and ACLs. It returns their security protocol.
func secureNodes(p map[string]string, certs *certificates) (protocol string) {
	for _, prefix := range []string{config.ListenerPrefix(brokerListener), config.ListenerPrefix(controllerListener)} {
		certs.addTo(p, prefix)
		p[prefix+"ssl.client.auth"] = "required"
		p[prefix+"ssl.principal.mapping.rules"] = "DEFAULT"
	}
	if p["authorizer.class.name"] != "" {
		p["super.users"] = strings.TrimSuffix("User:CN="+nodeName+";"+p["super.users"], ";")
	}
	return "SSL"
}
