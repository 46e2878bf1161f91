package image

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
	"gregor/test/kit/docker"
)

// These environment variables come from the examples for Apache Kafka's Docker image.
const (
	everyNode = ` CLUSTER_ID=4L6g3nShT-eMCtK--X86sw KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0
		KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1 KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1
		KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR=1 KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR=1 KAFKA_LOG_DIRS=/tmp/kraft-combined-logs `
	onlyNode = everyNode + `KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker:29093 `
)

// A record survives `down` and `up`, and a group on the host reads it through the published port.
func composeFileOfManual(t *testing.T, e *docker.Engine) {
	p := e.Compose(t, "manual", example(t, "start/containers.md", "KAFKA_WEB_LISTENER"))
	// Up would wait half a minute for the engine's first health check, so the test runs that check.
	p.Do("up", "--detach")
	kafka := p.Service("kafka").AwaitLog(started)
	produce(kafka, "kafka:19092", "a")
	kafka.Sh(e.Docker(t, "inspect", "--format", "{{index .Config.Healthcheck.Test 1}}", kafka.ID), "(?m)^t$")
	p.Do("down")
	p.Do("up", "--detach")
	p.Service("kafka").AwaitLog(started)
	consumeOnHost(t, e, local, "a")
	e.MustCommand(t, "curl", "--fail", "--fail-early", "http://127.0.0.1:8092/", "http://127.0.0.1:8081/subjects")
}

func consumeOnHost(t *testing.T, e *docker.Engine, broker, want string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.Dialer(e.Dial), kgo.ConsumeTopics("t"), kgo.ConsumerGroup("g"))
	kit.Must(t, err)
	defer client.Close()
	fetches := client.PollRecords(kit.Context(t), 1)
	kit.Must(t, fetches.Err())
	if got := string(fetches.Records()[0].Value); got != want {
		t.Errorf("the host has read %q, want %q", got, want)
	}
}

// The image works with key stores, a JAAS file and a mounted properties file.
func TestSecured(t *testing.T) {
	e := begin(t)
	const variables = onlyNode + `KAFKA_LISTENERS=SSL://:9093,CONTROLLER://:29093,SSL-INTERNAL://:19093,SASL_PLAINTEXT_HOST://:9094
		KAFKA_ADVERTISED_LISTENERS=SSL://localhost:9093,SSL-INTERNAL://broker:19093,SASL_PLAINTEXT_HOST://localhost:9094
		KAFKA_INTER_BROKER_LISTENER_NAME=SSL-INTERNAL KAFKA_SSL_CLIENT_AUTH=required KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=
		KAFKA_SSL_KEYSTORE_FILENAME=store.jks KAFKA_SSL_KEYSTORE_CREDENTIALS=password KAFKA_SSL_KEY_CREDENTIALS=password
		KAFKA_SSL_TRUSTSTORE_FILENAME=store.jks KAFKA_SSL_TRUSTSTORE_CREDENTIALS=password KAFKA_LOG4J_ROOT_LOGLEVEL=WARN
		KAFKA_SASL_ENABLED_MECHANISMS=PLAIN KAFKA_OPTS=-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf`
	const module = " { org.apache.kafka.common.security.plain.PlainLoginModule required "
	e.WriteFile(t, "secrets/jaas.conf", "KafkaServer"+module+`user_a="b"; }; KafkaClient`+module+`username="a" password="b"; };`)
	e.WriteFile(t, "config/server.properties", `process.roles=overridden
		listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT,SSL-INTERNAL:SSL,SASL_PLAINTEXT_HOST:SASL_PLAINTEXT`)
	e.WriteFile(t, "config/consumer.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN")
	e.WriteFile(t, "config/tls.properties", `security.protocol=SSL
		ssl.keystore.location=/etc/kafka/secrets/store.jks
		ssl.keystore.password=secret
		ssl.truststore.location=/etc/kafka/secrets/store.jks
		ssl.truststore.password=secret`)
	e.MustCommand(t, "sh", "-ec", `cd "$0/secrets"; echo secret >password
		keytool -genkeypair -keyalg EC -dname CN=broker -ext san=dns:localhost -storetype JKS -keystore store.jks -storepass secret -keypass secret
		chmod a+r *`, e.Dir)
	broker := e.Run(t, "broker", docker.Env(variables,
		"--volume", e.Dir+"/secrets:/etc/kafka/secrets", "--volume", e.Dir+"/config:/mnt/shared/config", "gregor")...)
	broker.AwaitLog(started)
	produce(broker, "localhost:9093 --command-config /opt/kafka/config/tls.properties", "a")
	consume(broker, "localhost:9094 --command-config /opt/kafka/config/consumer.properties", "a")
}

// Three controllers and three brokers form a cluster. The host name of each container is an
// arbitrary id, and not the name by which the others reach it.
func TestComposeCluster(t *testing.T) {
	kit.SoakOnly(t)
	e := begin(t)
	const (
		controller = `
  controller-#:
    image: gregor
    env_file: common
    environment: {KAFKA_NODE_ID: "#", KAFKA_PROCESS_ROLES: controller, KAFKA_LISTENERS: "CONTROLLER://:9093"}`
		broker = `
  kafka-#:
    image: gregor
    env_file: common
    ports: ["#9092:9092"]
    healthcheck: {test: "kafka-topics.sh --bootstrap-server localhost:19092 --list", interval: 1s, retries: 60}
    environment:
      KAFKA_NODE_ID: 1#
      KAFKA_PROCESS_ROLES: broker
      KAFKA_LISTENERS: PLAINTEXT://:19092,PLAINTEXT_HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-#:19092,PLAINTEXT_HOST://localhost:#9092
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT`
		voters = "KAFKA_CONTROLLER_QUORUM_VOTERS=1@controller-1:9093,2@controller-2:9093,3@controller-3:9093"
	)
	file := "services:"
	for n := 1; n <= 3; n++ {
		file += strings.ReplaceAll(controller+broker, "#", fmt.Sprint(n))
	}
	e.WriteFile(t, "cluster/common", strings.Join(strings.Fields(everyNode+voters), "\n"))
	client := e.Compose(t, "cluster", file).Up().Service("controller-1")
	client.Sh("kafka-topics.sh --bootstrap-server kafka-1:19092 --create --topic t --replication-factor 3")
	produce(client, "kafka-1:19092", "a")
	consumeOnHost(t, e, "localhost:29092", "a")
}
