package migrate

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/config"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestCheckReportsIncompatibilities(t *testing.T) {
	with := func(topic, line string) []resource {
		name, value, _ := strings.Cut(line, "=")
		c := []kmsg.DescribeConfigsResponseResourceConfig{{Name: name, Value: &value, Source: kmsg.ConfigSourceStaticBrokerConfig}}
		if topic != "" {
			c[0].Source = kmsg.ConfigSourceDynamicTopicConfig
			return []resource{{name: "topic " + topic, topic: topic, configs: c}}
		}
		return []resource{{name: "node 1", node: 1, configs: c}, {name: "node 2", node: 2, configs: c}}
	}
	stored := with("", "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider")
	stored[0].configs[0].Source = kmsg.ConfigSourceDynamicBrokerConfig
	for _, c := range []struct {
		want     string // the expected finding, or "" if there must be none
		settings []resource
		change   func(*cluster)
	}{
		{"", with("", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"), nil},
		{"", with("", "remote.log.storage.system.enable=FALSE"), nil},
		{"Problem: node 1 and 1 more: authorizer.class.name=a.B: gregor cannot load", with("", "authorizer.class.name=a.B"), nil},
		{"Problem: node 1 and 1 more: listener.name.x.plain.sasl.login.class", with("", "listener.name.x.plain.sasl.login.class=a.B"), nil},
		{"Problem: node 1 and 1 more: ssl.provider=BCJSSE", with("", "ssl.provider=BCJSSE"), nil},
		{"", with("", "sasl.login.class=org.apache.kafka.common.security.authenticator.DefaultLogin"), nil},
		{"", with("", "config.providers.file.param.allowed.paths=/run"), nil},
		{"Warning: node 1 and 1 more: config.providers.file.class is a dynamic setting", stored, nil},
		{"", with("a", "remote.storage.enable=true"), nil},
		{"Warning: node 1 and 1 more: metric.reporters", with("", "metric.reporters=a.B"), nil},
		{"Warning: node 1 and 1 more: gregor ignores vendor.x", with("", "vendor.x=1"), nil},
		{"Warning: topic a: message.format.version differs from Apache Kafka 3", with("a", "message.format.version=2.8"), nil},
		{"Give its value to message.timestamp.before.max.ms", with("a", "message.timestamp.difference.max.ms=5"), nil},
		{"Give its value to message.timestamp.before.max.ms", with("", "log.message.timestamp.difference.max.ms=5"), nil},
		{"Warning: node 1 and 1 more: log.segment.bytes: segments have at least", with("", "log.segment.bytes=1024"), nil},
		{"Problem: topic a: Invalid value 1024", with("a", "segment.bytes=1024"), nil},
		{"Warning: Producers of topic a wait", with("a", "min.insync.replicas=2"), nil},
		{"Problem: The cluster has future.version=1", nil, func(c *cluster) { c.features["future.version"] = 1 }},
		{"Problem: node 2 (h) runs Apache Kafka before", nil, func(c *cluster) { c.node(2).Program = tooOld }},
		{"Warning: With fewer than three", nil, func(c *cluster) { c.node(2).Voter = false }},
	} {
		state := example()
		if c.change != nil {
			c.change(state)
		}
		r := goal{to: gregor}.judge(state, c.settings)
		var out bytes.Buffer
		r.print(&out)
		if !strings.Contains(out.String(), c.want) || len(r.Problems)+len(r.Warnings) != min(len(c.want), 1) {
			t.Errorf("want only %q:\n%s", c.want, &out)
		}
	}
}

func TestFutureTimestampsAreNotedOnlyForKafka3WithItsDefault(t *testing.T) {
	const future = "log.message.timestamp.after.max.ms"
	for name, c := range map[string]struct {
		format *string
		source kmsg.ConfigSource
		want   bool
	}{
		"Kafka 3":              {new("3.0-IV1"), kmsg.ConfigSourceDefaultConfig, true},
		"Kafka 3 with a limit": {new("3.0-IV1"), kmsg.ConfigSourceDynamicDefaultBrokerConfig, false},
		"Kafka 4":              {nil, kmsg.ConfigSourceDefaultConfig, false},
	} {
		r := goal{to: gregor}.judge(example(), []resource{{name: "node 1", node: 1, configs: []kmsg.DescribeConfigsResponseResourceConfig{
			{Name: "log.message.format.version", Value: c.format, Source: kmsg.ConfigSourceDefaultConfig},
			{Name: future, Value: new("5"), Source: c.source},
		}}})
		if got := strings.Contains(strings.Join(r.Notes, " "), future); got != c.want {
			t.Errorf("%s: got the notes %q, want one about timestamps: %v", name, r.Notes, c.want)
		}
	}
}

func TestSchemaValidationKeepsAClusterFromApacheKafka(t *testing.T) {
	for value, want := range map[string]bool{"true": true, "false": false} {
		setting := kmsg.DescribeConfigsResponseResourceConfig{Name: "confluent.value.schema.validation", Value: &value}
		text, problem := goal{to: apache}.judgeSetting(config.ScopeTopic, setting)
		if problem != want {
			t.Errorf("%s: %q is a problem: %v, want %v", value, text, problem, want)
		}
	}
}

func TestCommandLineIsValidated(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	file := func(lines string) string {
		path := filepath.Join(t.TempDir(), "server.properties")
		if err := os.WriteFile(path, []byte("log.dirs="+filepath.ToSlash(data)+"\r\n"+lines), 0o644); err != nil {
			t.Fatal(err)
		}
		return "--config=" + path
	}
	for _, c := range []struct {
		code int
		want string
		args []string
	}{
		{0, "No problem", []string{"check", file("")}},
		{0, "log.message.timestamp.after.max.ms", []string{"check", file("")}},
		{0, "always stored in format 2", []string{"check", file("log.message.format.version=2.8")}},
		{2, "gone.jks", []string{
			"check", file(
				"listeners=SSL://localhost:9093\nsecurity.inter.broker.protocol=SSL\nssl.keystore.location=gone.jks\nssl.keystore.password=p"),
		}},
		{1, "like 1=11", []string{"run", "--bootstrap-server=h:1", "--replace=1:11"}},
		{1, "broker 2 twice", []string{"run", "--bootstrap-server=h:1", "--replace=1=2,2=3"}},
		{1, "gregor migrate run", []string{"walk"}},
	} {
		var out bytes.Buffer
		if code := Command().Exec(t.Context(), c.args, tool.IO{Out: &out, Err: &out}); code != c.code ||
			!strings.Contains(out.String(), c.want) {
			t.Errorf("%v: exit code %d, want %d and %q:\n%s", c.args, code, c.code, c.want, &out)
		}
	}
	if _, err := os.Stat(data); err == nil {
		t.Error("the check has created the data directory")
	}
}
