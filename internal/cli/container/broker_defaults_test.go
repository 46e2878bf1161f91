package container

import (
	"testing"

	"gregor/internal/cli/container/images"
	"gregor/internal/config"
)

const (
	bothRoles      = "KAFKA_PROCESS_ROLES=broker,controller "
	localListeners = "KAFKA_LISTENERS=PLAINTEXT://k:29092,CONTROLLER://k:29093"
	hostListener   = ",PLAINTEXT_HOST://:9092"
)

func TestEachVariableOfConfluentLocalMayBeLeftOut(t *testing.T) {
	const voters, replicas = "controller.quorum.voters", "offsets.topic.replication.factor"
	for env, want := range map[string]pairs{
		bothRoles + localListeners: {voters: "1@k:29093", replicas: "1"},
		bothRoles + localListeners + " KAFKA_NODE_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=2@k:29093":  {replicas: "1"},
		bothRoles + localListeners + hostListener + " KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER": {voters: "1@k:29093"},
		bothRoles + "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://k:29092,PLAINTEXT_HOST://k:9092":      {voters: "1@localhost:29093"},
		localListeners + hostListener: {"advertised.listeners": "PLAINTEXT://localhost:29092,PLAINTEXT_HOST://localhost:9092"},

		// Compose passes an empty value for a ${...} that is not set.
		localListeners + " KAFKA_NODE_ID= KAFKA_PROCESS_ROLES= KAFKA_CONTROLLER_QUORUM_VOTERS=": {voters: "1@k:29093"},
		localListeners + hostListener + " KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=":                {voters: "1@k:29093"},

		// A node of a larger cluster keeps Kafka's number of replicas, and its own quorum.
		bothRoles + localListeners + " KAFKA_CONTROLLER_QUORUM_VOTERS=1@k:29093,2@l:29093,3@m:29093": {replicas: ""},
		bothRoles + localListeners + " KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=l:29093":            {voters: "", replicas: ""},
	} {
		b := brokerOf(t, fixture{env: env, volumes: images.Volume}.open(t))
		wantSettings(t, b.Settings, want, "")
		if _, _, err := config.ParseBroker(b.Properties); err != nil {
			t.Errorf("%s: %v", env, err)
		}
	}
}

func TestDefaultsOfConfluentLocalAddNoProtocolToAGivenMap(t *testing.T) {
	env := bothRoles + localListeners + hostListener + " KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SSL,PLAINTEXT_HOST:SSL"
	_, _, err := config.ParseBroker(brokerOf(t, fixture{env: env, volumes: images.Volume}.open(t)).Properties)
	wantRefusal(t, err, "no security protocol for listener CONTROLLER")
}
