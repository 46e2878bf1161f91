package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestZooKeeperPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/zookeeper.md", "nc")
	p.Append("config/zookeeper.properties", "clientPortAddress=localhost")
	p.Await("ls /brokers/ids", "[0]")
	p.Run("zookeeper-server-stop.sh")

	t.Log("a new cluster has the settings of the page")
	p.Write("config/zookeeper.properties", p.Block("autopurge"), "clientPortAddress=localhost")
	p.Sh("zookeeper-server-start.sh -daemon config/zookeeper.properties")
	p.Write("broker.properties", p.Block("broker.id=1"))
	p.Node("broker.properties").Serves()
	p.Topic("orders", 1)
	const listTopics = "zookeeper-shell.sh localhost:2181 ls /kafka/brokers/topics"
	p.Background(listTopics).Until("orders")
	p.Run("srvr")
	p.Sh("mkdir /backup")
	p.Rest()
	p.Background(listTopics).Until("orders")

	t.Log("a server starts on the backup")
	p.Write("backup.properties", "dataDir=/backup/zookeeper", "clientPort=2183", "clientPortAddress=localhost")
	p.Background("zookeeper-server-start.sh backup.properties").Prints("ZooKeeper server started")
	p.Sh("zookeeper-shell.sh localhost:2183 ls /kafka/brokers/topics", "orders")
}

func TestZooKeeperSecurityPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/zookeeper-security.md", "openssl")
	const readAsStranger = "KAFKA_OPTS= zookeeper-shell.sh localhost:2181 ls /kafka/gregor"
	p.Append("config/zookeeper.properties", p.Block("secureClientPort"), "clientPortAddress=localhost", "secureClientPortAddress=localhost")
	p.Append("config/server0.properties", p.Block("zookeeper.set.acl"))
	p.Write("client.properties", p.Block("zookeeper.set.acl"))
	p.Await("getAcl")
	p.Background(readAsStranger).Exits(1).Prints("Insufficient permission")
	p.AwaitBrokers(9092)
	p.Run("kafka-configs.sh")
	p.Background("kafka-configs.sh --bootstrap-server localhost:9092 --describe --user admin").Until("SCRAM-SHA-512")
	p.Run("--zookeeper.acl secure")
	p.Sh("kafka-server-stop.sh --wait && zookeeper-server-stop.sh --wait")

	t.Log("a new cluster logs in with a password")
	p.Write("jaas.conf", p.Block("Server {"))
	p.Write("client.conf", p.Block("Client {"))
	p.Append("config/zookeeper.properties", p.Block("enforce.auth.enabled"), "dataDir=/tmp/zookeeper-with-logins")
	p.Append("config/server0.properties", "log.dirs=/tmp/logs-with-logins")
	p.Sh("sed -i /keystore/d config/server0.properties client.properties")
	p.Sh("zookeeper-server-start.sh -daemon config/zookeeper.properties")
	p.Await("getAcl")
	p.AwaitBrokers(9092)
	p.Background(readAsStranger).Exits(1)
}
