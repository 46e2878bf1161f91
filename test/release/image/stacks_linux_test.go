package image

import (
	"strings"
	"testing"

	"gregor/test/kit/docker"
)

const noVolume = "the data is on no volume"

// A stack that was written for the images of another maker must run with gregor's image alone, and
// keep its data in its volumes.
func TestStacksOfOtherImages(t *testing.T) {
	e := begin(t)
	for name, test := range map[string]func(*testing.T, *docker.Project){
		"confluent": testConfluent, "wurstmeister": testWurstmeister, "bitnami": testBitnami,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := e.Compose(t, name, read(t, "testdata/stacks/"+name+".yml")).Up()
			produce(p.Service("kafka").AwaitLog(started), local, "kept")
			test(t, p) // Each test replaces the broker's container.
			kafka := p.Service("kafka").AwaitLog(started)
			consume(kafka, local, "kept")
			if strings.Contains(kafka.Log(), noVolume) {
				t.Errorf("the broker warns although it has a volume:\n%s", kafka.Log())
			}
		})
	}
}

func testConfluent(_ *testing.T, p *docker.Project) {
	const subject = " http://schemas:8081/subjects/t-value/versions"
	p.Service("kafka").Sh(`curl -sf -H 'Content-Type: application/json' -d '{"schema": "\"int\""}'`+subject, `"id":1\b`)
	p.Do("down")
	p.Up().Service("kafka").Sh("curl -sf"+subject, `\[1\]`)
}

func testWurstmeister(_ *testing.T, p *docker.Project) {
	p.Service("zookeeper").AwaitLog("binding to port").AwaitLog(noVolume)
	kafka := p.Service("kafka").AwaitLog("keeps trying.*wide")
	kafka.Sh("kafka-broker-api-versions.sh --bootstrap-server "+local, "^kafka:9092")
	kafka.Sh("kafka-topics.sh --describe --topic orders --bootstrap-server "+local, "PartitionCount: 3", "cleanup.policy=compact")
	kafka.Sh("kafka-console-consumer.sh --topic t --group g --from-beginning --max-messages 1 --bootstrap-server "+local, "(?m)^kept$")
	p.Do("stop", "kafka")
	p.Do("up", "--detach", "--force-recreate")
}

func testBitnami(t *testing.T, p *docker.Project) {
	server := p.Service("zookeeper")
	server.Sh(`echo 'Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="kafka" password="of-kafka"; };' >/tmp/j
		KAFKA_OPTS=-Djava.security.auth.login.config=/tmp/j zkCli.sh -server zookeeper:2182 ls /`, "brokers")
	if out, _ := server.Exec("zkCli.sh", "ls", "/"); strings.Contains(out, "brokers") {
		t.Errorf("a client without a login has read the tree:\n%s", out)
	}
	p.Do("down")
	p.Up()
}

func TestMountsAndStartScripts(t *testing.T) {
	e := begin(t)
	const node = `KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093
		KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093`
	file := e.WriteFile(t, "mounted/server.properties", "num.partitions=many")
	dir := strings.TrimSuffix(file, "/server.properties")
	t.Run("a volume that cannot be written is refused", func(t *testing.T) {
		e.Run(t, "denied", "-v", dir+":/var/lib/kafka/data", "gregor").AwaitExit(1).AwaitLog("user 1000 may not write")
	})
	t.Run("a file over a sample is read", func(t *testing.T) {
		e.Run(t, "sample", "-v", file+":/opt/kafka/config/server.properties", "gregor").AwaitExit(1).AwaitLog("many")
	})
	t.Run("what a script sets is read", func(t *testing.T) {
		for name, script := range map[string]string{
			"appends": "echo num.partitions=many >>$KAFKA_HOME/config/server.properties", "exports": "export KAFKA_NUM_PARTITIONS=many",
		} {
			e.Run(t, name, "--user", "root", "-e", "CUSTOM_INIT_SCRIPT="+script, "gregor").AwaitExit(1).AwaitLog("Invalid value many")
		}
	})
	t.Run("an ensemble is refused", func(t *testing.T) {
		first := e.Run(t, "first", docker.Env("ZOO_MY_ID=1 ZOO_SERVERS=first:2888:3888,other:2888:3888", "gregor")...)
		first.AwaitExit(1).AwaitLog("this configures an ensemble")
	})
	t.Run("an added step formats the data", func(t *testing.T) {
		const script = `echo 'kafka-storage format --ignore-formatted -t $(kafka-storage random-uuid) -c /etc/kafka/kafka.properties \
			--add-scram "SCRAM-SHA-256=[name=ann,password=p]"' >/etc/confluent/docker/ensure
			exec /etc/confluent/docker/run KAFKA_BROKER_RACK=east`
		c := e.Run(t, "edited", docker.Env(node, "gregor", "bash", "-c", script)...).AwaitLog(started).AwaitLog(noVolume)
		e.Docker(t, "restart", c.ID)
		c.AwaitLog("(?s)" + stopped + ".*" + started)
		c.Sh("kafka-configs --describe --entity-type users --bootstrap-server "+local, "ann")
		c.Sh("kafka-broker-api-versions --bootstrap-server "+local, "rack: east")
	})
}
