package secure

import (
	"bytes"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"gregor/internal/cli/tool"
)

// The listeners of a node.
const (
	clientsListener     = "CLIENTS"    // users log in with SCRAM
	brokersListener     = "BROKERS"    // brokers show their certificates
	controllersListener = "CONTROLLER" // all nodes show their certificates
)

// adminUser is the user that may do everything.
const adminUser = "admin"

type properties struct{ bytes.Buffer }

func (p *properties) set(key, value string) { fmt.Fprintf(p, "%s=%s\n", key, escape(value)) }

// escape writes a value as Java reads it.
func escape(value string) string {
	return strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(value)
}

// nodeProperties are the settings of a node. They have no secrets, only where these are.
func (c *Cluster) nodeProperties(n Node) []byte {
	p := &properties{}
	p.WriteString("# A node of a secured Kafka cluster, made by `gregor secure`. Apache Kafka can use this file, too.\n")
	p.set("node.id", strconv.Itoa(n.ID))
	listeners := []string{clientsListener + "://" + n.at(n.Clients, n.bind()), brokersListener + "://" + n.at(n.Brokers, n.bind())}
	if n.Controller {
		p.set("process.roles", "broker,controller")
		listeners = append(listeners, controllersListener+"://"+n.at(n.Controllers, n.bind()))
	} else {
		p.set("process.roles", "broker")
	}
	p.set("controller.quorum.voters", c.voters())
	p.set("controller.listener.names", controllersListener)
	p.set("listeners", strings.Join(listeners, ","))
	p.set("advertised.listeners", clientsListener+"://"+n.at(n.Clients, n.Host)+","+brokersListener+"://"+n.at(n.Brokers, n.Host))
	p.set("listener.security.protocol.map", clientsListener+":SASL_SSL,"+brokersListener+":SSL,"+controllersListener+":SSL")
	p.set("inter.broker.listener.name", brokersListener)
	p.set("log.dirs", filepath.ToSlash(filepath.Join(c.Data, n.name())))

	p.WriteString("\n# Nodes show their certificates to each other. Clients log in with a user and a password.\n")
	p.set("ssl.keystore.type", "PEM")
	p.set("ssl.keystore.location", filepath.ToSlash(filepath.Join(c.Dir, n.name()+".pem")))
	p.set("ssl.truststore.type", "PEM")
	p.set("ssl.truststore.location", filepath.ToSlash(filepath.Join(c.Dir, "ca.pem")))
	p.set("ssl.client.auth", "required")
	p.set("sasl.enabled.mechanisms", mechanism)
	p.set("listener.name."+strings.ToLower(clientsListener)+"."+strings.ToLower(mechanism)+".sasl.jaas.config", scramModule+" required;")

	p.WriteString(tool.Advice("\n# Users other than super users may do only what ACLs allow: see kafka-acls.sh.\n"))
	p.set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	p.set("super.users", "User:"+adminUser+";User:CN="+nodeName)

	replicas := min(3, len(c.Nodes))
	p.WriteString("\n# Every record is on this many brokers.\n")
	for _, key := range []string{"default.replication.factor", "offsets.topic.replication.factor", "transaction.state.log.replication.factor", "share.coordinator.state.topic.replication.factor"} {
		p.set(key, strconv.Itoa(replicas))
	}
	for _, key := range []string{"min.insync.replicas", "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr"} {
		p.set(key, strconv.Itoa(max(1, replicas-1)))
	}
	return p.Bytes()
}

// at is an address; host may be empty.
func (n Node) at(port int, host string) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// bind is the host that a node listens at: localhost only, or all addresses of a machine that others know by a name.
func (n Node) bind() string {
	if isLocal(n.Host) {
		return n.Host
	}
	return ""
}

func isLocal(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

func (c *Cluster) voters() string {
	var list []string
	for _, n := range c.Nodes {
		if n.Controller {
			list = append(list, fmt.Sprintf("%d@%s", n.ID, n.at(n.Controllers, n.Host)))
		}
	}
	return strings.Join(list, ",")
}

// Bootstrap are the addresses for clients.
func (c *Cluster) Bootstrap() string {
	var list []string
	for _, n := range c.Nodes {
		list = append(list, n.at(n.Clients, n.Host))
	}
	return strings.Join(list, ",")
}

const (
	mechanism   = "SCRAM-SHA-512"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
)

// clientProperties are all that a client needs, also on another machine.
func (c *Cluster) clientProperties(user, password string, ca []byte) []byte {
	p := &properties{}
	fmt.Fprintf(p, "# The client %s of a secured Kafka cluster, made by `gregor secure`. Tools take this file with --command-config.\n", user)
	p.set("bootstrap.servers", c.Bootstrap())
	p.set("security.protocol", "SASL_SSL")
	p.set("sasl.mechanism", mechanism)
	p.set("sasl.jaas.config", fmt.Sprintf(`%s required username="%s" password="%s";`, scramModule, user, password))
	p.set("ssl.truststore.type", "PEM")
	p.set("ssl.truststore.certificates", string(ca))
	return p.Bytes()
}
