package docs

import (
	"os"
	"testing"
	"time"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

func TestZooKeeperPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/zookeeper.md")
	p.Append("config/zookeeper.properties", "clientPortAddress=localhost")
	p.Await("ls /brokers/ids", "[0]")
	p.Run("zookeeper-server-stop.sh")

	t.Log("the server and a new cluster get all settings of the page")
	authority := kit.NewAuthority(t)
	until := time.Now().Add(time.Hour)
	for name, file := range map[string]string{
		"ca.pem":      authority.File,
		"server.pem":  authority.Issue("zookeeper", until),
		"brokers.pem": authority.Issue("brokers", until),
	} {
		if err := os.Rename(file, p.Path(name)); err != nil {
			t.Fatal(err)
		}
	}
	p.Write("jaas.conf", p.Block("Server {"))
	p.Write("client.conf", p.Block("Client {"))
	p.Write("client.properties", p.Block("zookeeper.ssl.client.enable"))
	p.Append("config/zookeeper.properties", p.Block("secureClientPort"), "secureClientPortAddress=localhost",
		p.Block("enforce.auth.enabled"))
	p.Sh("zookeeper-server-start.sh -daemon config/zookeeper.properties")
	p.Await("-zk-tls-config-file", "brokers")
	p.Run("kafka-configs.sh", "Completed updating config")
	p.Node("config/server0.properties", p.Block("zookeeper.set.acl"), "log.dirs=/tmp/protected").Serves()
	p.Background("kafka-configs.sh --bootstrap-server localhost:9092 --describe --user admin").Until("SCRAM-SHA-512")
	p.Run("--zookeeper.acl secure")
	p.Sh("zookeeper-shell.sh localhost:2181 getAcl /kafka/gregor", "'sasl,'kafka")
	p.Background("KAFKA_OPTS= zookeeper-shell.sh localhost:2181 ls /kafka/gregor").Exits(1)
}
