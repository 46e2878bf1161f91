package secure

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// Nodes authenticate with certificates on these listeners. Users log in on
// [clusterdir.ClientsListener].
const (
	brokersListener     = "BROKERS"
	controllersListener = "CONTROLLER"
)

const (
	adminUser   = "admin" // a super user
	mechanism   = "SCRAM-SHA-512"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
)

// Place is the machine and the ports of a node.
type Place struct {
	Host                          string
	Clients, Brokers, Controllers int
}

// Places assigns three consecutive ports to each node. On each host, the ports count up from the
// given first port.
func Places(hosts []string, first int) (places []Place) {
	used := map[string]int{}
	for _, host := range hosts {
		port := first + used[host]
		used[host] += 3
		places = append(places, Place{host, port, port + 1, port + 2})
	}
	return places
}

// New builds the description of a cluster in memory. Each node gets a log directory inside the
// given data directory. The nodes' properties files refer to key stores, but contain no secrets
// themselves.
func New(dir, data string, places []Place) *Cluster {
	c := &Cluster{Cluster: &clusterdir.Cluster{Dir: dir, Kind: clusterdir.Secured}}
	var controllers []clusterdir.Listener
	for _, p := range places {
		controllers = append(controllers, clusterdir.Listener{Name: controllersListener, Host: p.Host, Port: p.Controllers})
	}
	for i, p := range places {
		n := c.NewNode(i + 1)
		clients := clusterdir.Listener{Name: clusterdir.ClientsListener, Host: p.Host, Port: p.Clients}
		brokers := clusterdir.Listener{Name: brokersListener, Host: p.Host, Port: p.Brokers}
		n.Append("A node of a secured Kafka cluster, made by `gregor secure`. Apache Kafka can use this file, too.", append(
			clusterdir.Quorum(n.ID, controllers, clients, brokers),
			"advertised.listeners="+clusterdir.JoinListeners(clients, brokers),
			"listener.security.protocol.map="+clients.Name+":SASL_SSL,"+brokersListener+":SSL,"+controllersListener+":SSL",
			"inter.broker.listener.name="+brokersListener,
			"log.dirs="+config.JoinDirs(filepath.ToSlash(filepath.Join(data, n.Name))))...)
		n.Append("Nodes show their certificates to each other. Clients log in with a user and a password.",
			"ssl.keystore.type=PEM",
			clusterdir.KeyStoreKey+"="+filepath.ToSlash(c.keyStore(n)),
			"ssl.truststore.type=PEM",
			clusterdir.TrustStoreKey+"="+filepath.ToSlash(filepath.Join(dir, "ca.pem")),
			"ssl.client.auth=required",
			"sasl.enabled.mechanisms="+mechanism,
			"listener.name."+strings.ToLower(clients.Name+"."+mechanism)+".sasl.jaas.config="+scramModule+" required;")
		n.Append(tool.Advice("Users other than super users may do only what ACLs allow: see kafka-acls.sh."),
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users=User:"+adminUser+";User:CN="+nodeName)
		n.Append("Every record is on this many brokers.", clusterdir.Replication(len(places))...)
		n.Append("A deleted topic keeps its disk space for 24 hours, in which `gregor trash restore` can bring it back.",
			"deleted.topic.retention.ms=86400000")
		n.Append(clusterdir.FollowsComment)
		n.AllowOwnPaths()
		c.Nodes = append(c.Nodes, n)
	}
	return c
}

// clientProperties returns a self-contained client configuration. It embeds the CA certificate, so
// it can be copied to another machine.
func (c *Cluster) clientProperties(user, password string, ca []byte) []byte {
	return []byte("# The client " + user +
		" of a secured Kafka cluster, made by `gregor secure`. Tools take this file with --command-config.\n" +
		properties.Line("bootstrap.servers", strings.Join(c.Bootstrap(), ",")) +
		properties.Line("security.protocol", "SASL_SSL") +
		properties.Line("sasl.mechanism", mechanism) +
		properties.Line("sasl.jaas.config", fmt.Sprintf(`%s required username="%s" password="%s";`, scramModule, user, password)) +
		properties.Line("ssl.truststore.type", "PEM") +
		properties.Line("ssl.truststore.certificates", string(ca)))
}
