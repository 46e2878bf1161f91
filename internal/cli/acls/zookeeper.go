package acls

import (
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/zkadmin"
	"gregor/internal/config"
)

// zooKeeperOptions are the options with which the tool of Kafka 3 wrote ACLs to ZooKeeper.
type zooKeeperOptions struct{ class, properties, tlsFile *tool.Flag }

func declareZooKeeper(f *tool.Flags, c *client.Connection) zooKeeperOptions {
	z := zooKeeperOptions{
		properties: f.String("authorizer-properties", "zookeeper.connect=host:port",
			"For old scripts: find the brokers in ZooKeeper.").Repeatable(),
		class:   f.String("authorizer", "class", "For old scripts: one of Kafka's own authorizers.").OneOf(config.ZooKeeperAuthorizers...),
		tlsFile: zkadmin.TLSFileFlag(f),
	}
	c.NotWith(z.properties, z.class, z.tlsFile)
	return z
}

func (z zooKeeperOptions) apply(c *client.Connection) error {
	if !z.properties.Seen() && !z.class.Seen() && !z.tlsFile.Seen() {
		return nil
	}
	connect := ""
	for _, pair := range z.properties.Values() {
		switch key, value, _ := strings.Cut(pair, "="); key {
		case "zookeeper.connect":
			connect = value
		case "zookeeper.set.acl", "zookeeper.session.timeout.ms", "zookeeper.connection.timeout.ms": // The tool writes no znode.
		default:
			return tool.Usagef("%s is not supported in --authorizer-properties; put TLS settings into --zk-tls-config-file", key)
		}
	}
	if connect == "" {
		return tool.Usagef("--authorizer-properties zookeeper.connect=HOST:PORT must be specified")
	}
	return zkadmin.FindBrokers(c, z.properties, connect, z.tlsFile)
}
