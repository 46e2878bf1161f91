package docs

import (
	"testing"

	"gregor/test/docs/page"
)

// The test takes one cluster through each data-loss scenario in docs/operate/recovery.md. Node 2
// has the topic's only replica.
func TestRecoveryPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/recovery.md")
	const (
		topic   = " --bootstrap-server localhost:9093 --command-config tls.properties --topic orders"
		consume = "kafka-console-consumer.sh --partition 0 --offset 0 --max-messages 1" + topic
	)
	p.Sh("gregor secure --brokers 2 && cp secure/node-?.properties . && cp node-1.properties tls.properties")
	p.Append("tls.properties", "security.protocol=SSL")
	const voters = "controller.quorum.voters=1@localhost:9094"
	// Port 9092 needs no login, as in the page's examples.
	first := p.Node("node-1.properties", voters, withoutClientLogin).Serves()
	second := p.Node("node-2.properties", voters, withoutClientLogin, "process.roles=broker",
		"listeners=CLIENTS://localhost:9095,BROKERS://localhost:9096").Serves()
	p.Sh("kafka-topics.sh --create --replica-assignment 2" + topic)
	p.Sh("echo first order | kafka-console-producer.sh" + topic)

	t.Log("the partition loses its only log")
	second.Interrupt()
	p.Sh("cp -a data/node-2 backup && rm -r data/node-2/orders-0")
	second = second.Again().Serves()
	p.Await("recover --bootstrap-server")
	p.Run("--execute")
	p.Background("kafka-get-offsets.sh" + topic).Until("orders:0:0")

	t.Log("the broker is restored from its backup")
	second.Interrupt()
	p.Sh("rm -r data/node-2 && mv backup data/node-2")
	second.Again().Exits(1).Prints("is an older copy")
	p.Run("--config node-2.properties", "from offset 1 on")
	p.Sh("gregor recover --config node-2.properties --execute")
	second = second.Again().Serves()
	p.Sh(consume, "first order")

	t.Log("the only controller loses its disk")
	second.Interrupt()
	first.Interrupt()
	p.Sh("rm -r data/node-1")
	p.Run("--execute")
	first.Again().Serves()
	second.Again().Serves()
	p.Sh(consume, "first order")
	p.Run("SCRAM-SHA-512")
	p.Sh("stat -c %a as-node.properties", "600")
	p.Await("--remove-set-aside")
}

const withoutClientLogin = `listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:SSL,CONTROLLER:SSL
super.users=User:CN=kafka-node;User:ANONYMOUS`
