package config

import (
	"maps"
	"strings"
	"testing"
)

// The sample files of Apache Kafka 3.9 and 4.4 are accepted. They cause warnings only for features
// that this version does not support.
func TestKafkasSampleFilesAreAccepted(t *testing.T) {
	common := map[string]string{
		"num.network.threads": "3", "num.io.threads": "8", "socket.send.buffer.bytes": "102400", "socket.receive.buffer.bytes": "102400",
		"socket.request.max.bytes": "104857600", "num.partitions": "1",
		"num.recovery.threads.per.data.dir": "1", "offsets.topic.replication.factor": "1",
		"transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1", "log.retention.hours": "168",
		"log.segment.bytes": "1073741824", "log.retention.check.interval.ms": "300000",
	}
	protocols := map[string]string{
		"controller.listener.names":      "CONTROLLER",
		"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL",
	}
	share := map[string]string{"share.coordinator.state.topic.replication.factor": "1", "share.coordinator.state.topic.min.isr": "1"}
	for name, own := range map[string][]map[string]string{
		"3.9 server": {
			{"broker.id": "0", "log.dirs": "/tmp/kafka-logs", "zookeeper.connect": "localhost:2181",
				"zookeeper.connection.timeout.ms": "18000", "group.initial.rebalance.delay.ms": "0"},
		},
		"3.9 kraft/server": {
			protocols, {
				"process.roles": "broker,controller", "node.id": "1", "controller.quorum.voters": "1@localhost:9093",
				"listeners":                  "PLAINTEXT://:9092,CONTROLLER://:9093",
				"inter.broker.listener.name": "PLAINTEXT", "advertised.listeners": "PLAINTEXT://localhost:9092",
				"log.dirs": "/tmp/kraft-combined-logs",
			},
		},
		"4.4 server": {
			protocols, share, {
				"process.roles": "broker,controller", "node.id": "1", "controller.quorum.bootstrap.servers": "localhost:9093",
				"listeners":                  "PLAINTEXT://:9092,CONTROLLER://:9093",
				"inter.broker.listener.name": "PLAINTEXT", "advertised.listeners": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
				"log.dirs": "/tmp/kraft-combined-logs",
			},
		},
		"4.4 broker": {
			protocols, share, {
				"process.roles": "broker", "node.id": "2", "controller.quorum.bootstrap.servers": "localhost:9093",
				"listeners":                  "PLAINTEXT://localhost:9092",
				"inter.broker.listener.name": "PLAINTEXT",
				"advertised.listeners":       "PLAINTEXT://localhost:9092", "log.dirs": "/tmp/kraft-broker-logs",
			},
		},
		"4.4 controller": {
			protocols, share, {
				"process.roles": "controller", "node.id": "1",
				"controller.quorum.bootstrap.servers": "localhost:9093", "listeners": "CONTROLLER://:9093",
				"advertised.listeners": "CONTROLLER://localhost:9093", "log.dirs": "/tmp/kraft-controller-logs",
			},
		},
	} {
		props := maps.Clone(common)
		for _, m := range own {
			maps.Copy(props, m)
		}
		_, warnings, err := ParseBroker(props)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for _, w := range warnings {
			if !strings.Contains(w.Message, "not supported in this version") {
				t.Errorf("%s: %s", name, w)
			}
		}
	}
}
