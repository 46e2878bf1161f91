package container

import (
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/container/images"
)

func TestEachMountedFileIsRead(t *testing.T) {
	for _, file := range slices.Concat(images.ApacheKafka.Files, images.ApacheKafka.DefaultFiles, images.ConfluentKafka.Files) {
		c := fixture{node, images.Volume, pairs{file[1:]: "listeners=SSL://:1\r\nnode.id=2"}}.open(t)
		wantSettings(t, brokerOf(t, c).Settings, pairs{"listeners": "SSL://:1", "node.id": "1"}, "")
	}
}

func TestASecondFileIsRefusedIfItAsksForProtection(t *testing.T) {
	files := pairs{"mnt/shared/config/server.properties": "node.id=1", "etc/kafka/server.properties": "node.id=2"}
	wantSettings(t, brokerOf(t, fixture{files: files}.open(t)).Settings, pairs{"node.id": "1"}, "this file is ignored")
	files["etc/kafka/server.properties"] = "listeners=SASL_SSL://:1"
	_, err := fixture{files: files}.open(t).Broker(t.Context())
	wantRefusal(t, err, "/etc/kafka/server.properties sets listeners")
}

func TestEditsOfTheWrittenFileApply(t *testing.T) {
	c := fixture{"KAFKA_A=1 KAFKA_B=1 KAFKA_C=1", images.Volume, pairs{"etc/kafka/secrets/x": "", "opt/kafka/docker/run": ""}}.open(t)
	for range 2 { // the second time is a restart
		if err := c.Configure(t.Context()); err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(c.path(images.ConfluentFile))
		edited := strings.Replace(string(text), "a=1\n", "", 1) + "b=2\nd=2\n"
		if err := os.WriteFile(c.path(images.ConfluentFile), []byte(edited), 0o600); err != nil {
			t.Fatal(err)
		}
		c.env["KAFKA_C"] += "0"
		wantSettings(t, brokerOf(t, c).Settings, pairs{"a": "", "b": "2", "c": c.env["KAFKA_C"], "d": "2"}, "")
	}
}

func TestADefaultFileBesideVariablesIsNotApplied(t *testing.T) {
	f := fixture{env: "KAFKA_LISTENERS=PLAINTEXT://:1", files: pairs{"etc/kafka/server.properties": "log.retention.hours=1"}}
	wantSettings(t, brokerOf(t, f.open(t)).Settings, pairs{"log.retention.hours": ""}, "this file is ignored")
	f.files["etc/kafka/server.properties"] = "authorizer.class.name=x"
	_, err := f.open(t).Broker(t.Context())
	wantRefusal(t, err, "sets authorizer.class.name")
}

func TestJavaOptionsStayOutOfTheWrittenFile(t *testing.T) {
	const key = "java.security.auth.login.config"
	c := fixture{"KAFKA_OPTS=-D" + key + "=/jaas.conf", images.Volume, pairs{"etc/kafka/secrets/x": "", "opt/kafka/docker/run": ""}}.open(t)
	if err := c.Configure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(c.path(images.ConfluentFile)); len(text) == 0 || strings.Contains(string(text), "java") {
		t.Errorf("the written file is %q, want only Kafka's settings", text)
	}
	wantSettings(t, brokerOf(t, c).Settings, pairs{key: "/jaas.conf"}, "")
}
