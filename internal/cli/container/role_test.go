package container

import (
	"testing"

	"gregor/internal/cli/container/images"
)

func TestAContainerGetsTheRoleThatItWasWrittenFor(t *testing.T) {
	const shared = "KAFKA_ZOOKEEPER_CONNECT=z:2181 ZOOKEEPER_CLIENT_PORT=2181 SCHEMA_REGISTRY_HOST_NAME=r "
	for want, fixtures := range map[images.Role][]fixture{
		images.Broker: {
			{}, {env: shared}, {env: shared + "HOSTNAME=kafka"}, {env: "HOSTNAME=zookeeper-kafka-1"}, {env: "HOSTNAME=queue-5d8f-zk742"},
			{env: "HOSTNAME=kafka-zk KAFKA_ZOOKEEPER_CONNECT=z:2181"}, {env: "HOSTNAME=zookeeper GREGOR_ROLE=broker"},
			{env: "ZOOKEEPER_CLIENT_PORT=tcp://10.0.0.1:2181 ZOO_SERVICE_HOST=10.0.0.2 ZOO_PORT_2181_TCP_PORT=2181"},
			{env: "KAFKA_PROCESS_ROLES=broker KAFKA_REST_BOOTSTRAP_SERVERS=k:9092"},
			{env: "HOSTNAME=kafka-no-zookeeper"}, {env: "HOSTNAME=kafka-zk", files: dataIn(images.Volume)},
			{env: "ZOOKEEPER_CLIENT_PORT=2181", files: pairs{"mnt/shared/config/server.properties": ""}},
			{env: "HOSTNAME=kafka-zk", files: pairs{"mnt/shared/config/server.properties": ""}},
			{volumes: "/bitnami /data"}, {files: pairs{"etc/kafka/zookeeper.properties": "", "etc/kafka/server.properties": ""}},
		},
		images.ZooKeeper: {
			{env: "ZOOKEEPER_CLIENT_PORT=2181 KAFKA_OPTS=-Da=b KAFKA_JMX_PORT=1"}, {env: "ALLOW_ANONYMOUS_LOGIN=yes"}, {env: "ZOO_MY_ID=1"},
			{env: "HOSTNAME=zoo1 KAFKA_ADVERTISED_HOST_NAME=zoo1"}, {env: shared + "HOSTNAME=kafka-zookeeper-0"},
			{env: "HOSTNAME=zookeeper KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092"},
			{volumes: "/opt/zookeeper-3.4.13/data"}, {volumes: "/data /datalog"}, {files: pairs{"conf/zoo.cfg": ""}},
		},
		images.Registry: {
			{env: "SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL=z:2181"}, {env: "SCHEMA_REGISTRY_KAFKA_BROKERS=PLAINTEXT://k:9092"},
			{env: shared + "HOSTNAME=kafka-schema-registry"},
		},
	} {
		for _, f := range fixtures {
			c := f.open(t)
			if got, err := c.Role(func() images.Role { return c.RoleOfName(t.Context()) }); got != want {
				t.Errorf("%+v: got %q and %v, want %s", f, got, err, want)
			}
		}
	}
}

func TestAContainerWithoutAClearRoleIsRefused(t *testing.T) {
	for env, want := range (pairs{
		"CONNECT_BOOTSTRAP_SERVERS=k:9092":        "Kafka Connect",
		"KAFKA_REST_BOOTSTRAP_SERVERS=k:9092":     "REST Proxy",
		"ZOO_MY_ID=1 SCHEMA_REGISTRY_HOST_NAME=r": "set GREGOR_ROLE",
		"GREGOR_ROLE=kafka":                       "must be broker",
	}) {
		_, err := fixture{env: env}.open(t).Role(func() images.Role { return "" })
		wantRefusal(t, err, want)
	}
}

func TestTheNameOfAProjectSaysNothingAboutTheRole(t *testing.T) {
	for name, want := range map[string]images.Role{
		"zookeeper-demo-queue-1.zookeeper-demo_default": "",
		"kafka_zk_1.kafka_default":                      images.ZooKeeper,
		"zookeeper.zookeeper_default":                   images.ZooKeeper,
	} {
		if got := roleIn(withoutProject(name)); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
