package container

import (
	"reflect"
	"strings"
	"testing"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestListenersComeFromOldSettingsAndDefaults(t *testing.T) {
	const own, advertised = "listeners", "advertised.listeners"
	for env, want := range map[string]pairs{
		"KAFKA_ADVERTISED_PORT=29092":        {own: "PLAINTEXT://:9092", advertised: "PLAINTEXT://k:29092"},
		"KAFKA_PORT=9093":                    {own: "PLAINTEXT://:9093", advertised: "PLAINTEXT://k:9093"},
		"KAFKA_PORT=tcp://10.0.0.1:1":        {own: "PLAINTEXT://:9092", advertised: "PLAINTEXT://k:9092"},
		"KAFKA_LISTENERS=SSL://:1":           {own: "SSL://:1", advertised: ""},
		"KAFKA_ADVERTISED_LISTENERS=A://a:1": {own: "A://0.0.0.0:1", advertised: "A://a:1"},
		"KAFKA_ZOOKEEPER_CONNECT= KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://k:29092,PLAINTEXT_HOST://k:9092": {
			"controller.quorum.voters": "1@localhost:29093",
		},
	} {
		wantSettings(t, brokerOf(t, fixture{env: wurstmeister + env, volumes: "/kafka"}.open(t)).Settings, want, "")
	}
}

func TestCommandsSupplyValues(t *testing.T) {
	f := fixture{env: "KAFKA_ADVERTISED_LISTENERS=A://_{HOSTNAME_COMMAND}:1 PORT_COMMAND=false", volumes: "/kafka"}
	c := f.open(t)
	c.env["HOSTNAME_COMMAND"], c.env["BROKER_ID_COMMAND"] = "echo far", "echo $((2 + 3))"
	wantSettings(t, brokerOf(t, c).Settings, pairs{"advertised.listeners": "A://far:1", "broker.id": "5"}, "")

	c = f.open(t)
	c.env["HOSTNAME_COMMAND"] = "echo no socket >&2 | true"
	_, err := c.Broker(t.Context())
	wantRefusal(t, err, `HOSTNAME_COMMAND has failed (no output: "no socket")`)
}

func TestScriptsForTheFirstStartRunOnce(t *testing.T) {
	c := fixture{files: pairs{"docker-entrypoint-initdb.d/a.sh": "echo ran; false", "bitnami/kafka/x": ""}}.open(t)
	var out strings.Builder
	warnings := append(c.RunScripts(t.Context(), &out), c.RunScripts(t.Context(), &out)...)
	if strings.Count(out.String(), "ran\n") != 1 || len(warnings) != 1 {
		t.Errorf("got the output %q and the warnings %v, want one run and one warning", out.String(), warnings)
	}
}

func TestTheListOfTopicsIsParsed(t *testing.T) {
	c := fixture{env: `KAFKA_CREATE_TOPICS_SEPARATOR=$'\n'`}.open(t)
	c.env["KAFKA_CREATE_TOPICS"] = "a:3:1\n b:1:2:compact,delete --config retention.ms=5\nc:many:1\n"
	b := brokerOf(t, c)
	wantSettings(t, b.Settings, nil, `"c:many:1" is not created`)
	want := []kmsg.CreateTopicsRequestTopic{
		request.NewTopic("a", 3, 1, nil), request.NewTopic("b", 1, 2, pairs{"cleanup.policy": "compact,delete", "retention.ms": "5"}),
	}
	if !reflect.DeepEqual(b.Topics, want) {
		t.Errorf("got %+v, want %+v", b.Topics, want)
	}
}
