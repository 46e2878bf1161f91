package packages

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
)

const started = "Transitioning from RECOVERY to RUNNING"

// image is a container image archive, as read by skopeo. skopeo uses the same library as podman.
type image struct {
	layer  string
	Config struct {
		User     string
		Env, Cmd []string
		Volumes  map[string]struct{}
	}
}

func loadImage(t *testing.T, release string) *image {
	dir, i := t.TempDir(), &image{}
	config := host(t, dir, `skopeo --insecure-policy copy --quiet "docker-archive:$1" dir:.; skopeo inspect --config dir:.`,
		artifact(t, release, platform+"-image.tar"))
	check(t, json.Unmarshal([]byte(config), i))
	var manifest struct{ Layers [1]struct{ Digest string } }
	check(t, json.Unmarshal([]byte(read(t, dir+"/manifest.json")), &manifest))
	i.layer = dir + "/" + strings.TrimPrefix(manifest.Layers[0].Digest, "sha256:")
	return i
}

// container creates a container from the image. Its file system is read-only, except for the
// image's volumes and the given directories.
func (i *image) container(t *testing.T, name, variables string, writable ...string) *machine {
	m := newMachine(t, name, i.layer)
	m.env = append(strings.Fields(variables), i.Config.Env...)
	if _, err := fmt.Sscanf(i.Config.User, "%d:%d", &m.uid, &m.gid); err != nil || m.uid != 1000 {
		t.Fatalf("user %q", i.Config.User)
	}
	for dir := range i.Config.Volumes {
		writable = append(writable, dir)
	}
	m.setUp("for dir in " + strings.Join(writable, " ") + "; do mount --bind $1$dir $1$dir; done; mount -o remount,bind,ro $1")
	return m
}

func TestImage(t *testing.T) {
	begin(t)
	if info, err := os.Stat(artifact(t, dist(), platform+"-image.tar")); err != nil || info.Size() > 30e6 {
		t.Errorf("the image is too large: %+v, %v", info, err)
	}
	i := loadImage(t, dist())
	m := i.container(t, "kafka", "")
	m.start("touch", "/tmp/x").await("read-only file system")
	m.start("KAFKA_NUM_PARTITIONS=many", i.Config.Cmd[0]).await("KAFKA_NUM_PARTITIONS: .*many").wait(1)
	broker := m.start(i.Config.Cmd...).await(started)
	m.sh("kafka-broker-api-versions --bootstrap-server localhost:9092 && kafka-topics --bootstrap-server localhost:9092 --list")
	m.sh(
		"nc -z localhost 9092 && /opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:9092 | grep -q 5L6g3nShT-eMCtK--X86sw || exit 1")
	m.produce(local, "old")
	broker.stop(0)
	m.start("CLUSTER_ID=4L6g3nShT-eMCtK--X86sw", i.Config.Cmd[0]).await("Invalid cluster.id").wait(1)
	i.container(t, "kafka", "", "/tmp").tutorial()

	i = loadImage(t, nextRelease(t))
	next := i.container(t, "kafka", "", "/tmp")
	next.setUp("mount --bind " + m.root + "/var/lib/kafka/data $1/var/lib/kafka/data")
	next.start(i.Config.Cmd...).await(started)
	next.sh("gregor version", nextVersion)
	next.consume(local, "old")
}

// These environment variables come from the examples for Apache Kafka's Docker image.
const (
	everyNode = ` CLUSTER_ID=4L6g3nShT-eMCtK--X86sw KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0
		KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1 KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1
		KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR=1 KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR=1 KAFKA_LOG_DIRS=/tmp/kraft-combined-logs `
	onlyNode = everyNode + `KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker:29093 `
)

// The test starts the image the way that the Testcontainers libraries do:
//  1. Start a shell that waits for a startup script.
//  2. Copy that script into the container once the mapped port is known.
//  3. Wait for the broker's startup message.
func TestTestcontainers(t *testing.T) {
	begin(t)
	i := loadImage(t, dist())
	for _, library := range []struct{ script, runner, steps string }{
		{"/tmp/testcontainers_start.sh", "", "/etc/kafka/docker/run \n"}, // Testcontainers for Java
		{"/usr/sbin/testcontainers_start.sh", "bash", `d=/etc/confluent/docker; source $d/bash-config
			sed -i /ZOOKEEPER/d $d/configure; echo kafka-storage format >>$d/configure; echo >$d/ensure; $d/configure; $d/launch`}, // Testcontainers for Go
	} {
		m := i.container(t, "broker", onlyNode+`KAFKA_BROKER_ID=1 KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:29093
			KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT KAFKA_INTER_BROKER_LISTENER_NAME=BROKER
			KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1 KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807`, "/tmp")
		p := m.start("sh", "-c", fmt.Sprintf("while [ ! -f %s ]; do sleep 0.1; echo waits; done; %s %[1]s",
			library.script, library.runner)).
			await("waits")
		m.write(library.script,
			"#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,BROKER://broker:9093\n"+library.steps)
		p.await(started)
		m.produce(local, "a")
		m.consume(local, "a")
		p.stop(143)
		p.await(`\[node\] stopped`)
	}
}

// TestComposeSecured runs the container image with key stores, a JAAS file and a mounted properties
// file.
func TestComposeSecured(t *testing.T) {
	begin(t)
	i := loadImage(t, dist())
	m := i.container(t, "broker", onlyNode+`KAFKA_LISTENERS=SSL://:9093,CONTROLLER://:29093,SSL-INTERNAL://:19093,SASL_PLAINTEXT_HOST://:9094
		KAFKA_ADVERTISED_LISTENERS=SSL://localhost:9093,SSL-INTERNAL://broker:19093,SASL_PLAINTEXT_HOST://localhost:9094
		KAFKA_INTER_BROKER_LISTENER_NAME=SSL-INTERNAL KAFKA_SSL_CLIENT_AUTH=required KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=
		KAFKA_SSL_KEYSTORE_FILENAME=store.jks KAFKA_SSL_KEYSTORE_CREDENTIALS=password KAFKA_SSL_KEY_CREDENTIALS=password
		KAFKA_SSL_TRUSTSTORE_FILENAME=store.jks KAFKA_SSL_TRUSTSTORE_CREDENTIALS=password KAFKA_LOG4J_ROOT_LOGLEVEL=WARN
		KAFKA_SASL_ENABLED_MECHANISMS=PLAIN KAFKA_OPTS=-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf`, "/tmp", "/opt/kafka/config")
	host(t, m.root+"/etc/kafka/secrets", `echo secret >password
		keytool -genkeypair -keyalg EC -dname CN=broker -ext san=dns:localhost -storetype JKS -keystore store.jks -storepass secret -keypass secret; chmod a+r *`)
	const module = " { org.apache.kafka.common.security.plain.PlainLoginModule required "
	m.write("/etc/kafka/secrets/jaas.conf", "KafkaServer"+module+`user_a="b"; }; KafkaClient`+module+`username="a" password="b"; };`)
	m.write("/mnt/shared/config/server.properties", `process.roles=overridden
		listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT,SSL-INTERNAL:SSL,SASL_PLAINTEXT_HOST:SASL_PLAINTEXT`)
	m.write("/mnt/shared/config/consumer.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN")
	m.write("/mnt/shared/config/tls.properties", `security.protocol=SSL
		ssl.keystore.location=/etc/kafka/secrets/store.jks
		ssl.keystore.password=secret
		ssl.truststore.location=/etc/kafka/secrets/store.jks
		ssl.truststore.password=secret`)
	m.start(i.Config.Cmd...).await(started)
	m.produce("localhost:9093 --command-config /opt/kafka/config/tls.properties", "a")
	m.consume("localhost:9094 --command-config /opt/kafka/config/consumer.properties", "a")
}

// TestComposeCluster runs three controllers and three brokers. As in Docker Compose, a container's
// host name is an arbitrary id, and not the service name by which the others reach it.
func TestComposeCluster(t *testing.T) {
	begin(t)
	i := loadImage(t, dist())
	names := strings.Fields("controller-1 controller-2 controller-3 kafka-1 kafka-2 kafka-3")
	var nodes []*machine
	for n, name := range names {
		variables := "KAFKA_PROCESS_ROLES=controller KAFKA_LISTENERS=CONTROLLER://:9093"
		if n >= 3 {
			variables = `KAFKA_PROCESS_ROLES=broker KAFKA_LISTENERS=PLAINTEXT://:19092,PLAINTEXT_HOST://:9092 KAFKA_INTER_BROKER_LISTENER_NAME=PLAINTEXT
				KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT ` +
				fmt.Sprintf("KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://%s:19092,PLAINTEXT_HOST://localhost:%d9092", name, n-1)
		}
		variables += fmt.Sprintf(
			" KAFKA_NODE_ID=%d KAFKA_CONTROLLER_QUORUM_VOTERS=1@controller-1:9093,2@controller-2:9093,3@controller-3:9093", n+1)
		nodes = append(nodes, i.container(t, fmt.Sprint("5f3a", n), everyNode+variables, "/tmp"))
	}
	connect(nodes, names)
	startAll(nodes, i.Config.Cmd)
	nodes[0].sh("kafka-topics.sh --bootstrap-server kafka-1:19092 --create --topic t --replication-factor 3")
	nodes[0].produce("kafka-1:19092", "a")
	nodes[0].consume("kafka-1:19092", "a")
}

func startAll(nodes []*machine, command []string) (all []*process) {
	for _, m := range nodes {
		all = append(all, m.start(command...))
	}
	for _, p := range all {
		p.await(started)
	}
	return all
}

// TestComposeOfManual runs the image with the environment variables and the health check from the
// Compose example in docs/containers.md.
func TestComposeOfManual(t *testing.T) {
	begin(t)
	i, page := loadImage(t, dist()), "../../../docs/containers.md"
	m := i.container(t, "kafka", host(t, "", `sed -n 's/^ *\(KAFKA_[A-Z_]*\): /\1=/p' "$1"`, page))
	m.start(i.Config.Cmd...).await(started)
	m.produce("kafka:19092", "a")
	m.sh(host(t, "", `sed -n 's/^ *test: //p' "$1"`, page), "^t\n")
	m.sh("kafka-console-consumer.sh --topic t --group g --from-beginning --max-messages 1 --bootstrap-server "+local, "(?m)^a$")
}
