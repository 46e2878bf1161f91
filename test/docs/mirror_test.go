package docs

import (
	"testing"
	"time"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

// startOtherCluster starts a cluster of one node on localhost:19092.
func startOtherCluster(p *page.Page, settings ...string) *page.Job {
	p.Write("other.properties", "node.id=1", "listeners=PLAINTEXT://localhost:19092", "log.dirs=/tmp/other-logs",
		"offsets.topic.replication.factor=1")
	return p.Node("other.properties", settings...).Serves()
}

func TestMirrorMovePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/mirror-move.md")
	const (
		atSource = " --bootstrap-server localhost:19092 --command-config source-admin.properties"
		plain    = "org.apache.kafka.common.security.plain.PlainLoginModule required"
	)
	authority := kit.NewAuthority(t)
	trust := "ssl.truststore.type=PEM\nssl.truststore.location=" + authority.File
	p.Broker("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	startOtherCluster(p, "listeners=PLAINTEXT://localhost:19093,SASL_SSL://localhost:19092",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+authority.Issue("cloud", time.Now().Add(time.Hour)),
		"sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl_ssl.plain.sasl.jaas.config="+plain+` user_mirror="mirror-secret" user_admin="admin-secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS;User:admin")
	p.Write("source.properties", p.Block("security.protocol"), trust)
	p.Write("source-admin.properties", p.Block("security.protocol"), trust,
		"sasl.jaas.config="+plain+` username="admin" password="admin-secret";`)
	p.Sh("kafka-topics.sh --create --topic orders --partitions 2" + atSource)
	p.Sh("echo first | gregor produce orders --partition 0" + atSource)
	p.Sh("echo second | gregor produce orders --partition 1" + atSource)
	p.Sh("kafka-console-consumer.sh --topic orders --group billing --from-beginning --max-messages 2" + atSource)
	p.Sh("echo third | gregor produce orders --partition 0" + atSource)

	p.Before("mirror status")
	p.Await("mirror status")
	p.Rest()
	p.Sh("kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --group billing --max-messages 1", "third")
}

func TestMirrorFailoverPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/mirror-failover.md")
	const (
		atMain    = " --bootstrap-server localhost:9092"
		atStandby = " --bootstrap-server localhost:19092"
	)
	main := p.Broker()
	standby := startOtherCluster(p)
	p.Topic("orders", 1, "first", "second")
	p.Run("mirror create")
	p.Await("mirror status")

	t.Log("the drill")
	p.Before("gregor consume drill")
	p.Await("gregor consume drill", "before")
	p.Before("mirror failover dr --bootstrap-server kafka4.example.com:19092 --execute")

	t.Log("the main site takes a record that the standby does not get, and fails")
	standby.Kill()
	p.Sh("echo third | gregor produce orders" + atMain)
	main.Kill()
	standby.Again().Serves()
	p.Run("mirror failover")
	p.Sh("echo fourth | gregor produce orders" + atStandby)

	main.Again().Serves()
	p.Rest()
	p.Sh("echo fifth | gregor produce orders" + atMain)
	for _, at := range []string{atMain, atStandby} {
		p.Background("gregor consume orders" + at + " | xargs").Until("first second fourth third fifth")
	}
}
