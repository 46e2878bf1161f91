package configs

import (
	"bytes"
	"testing"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestBracketsGroupCommasInAConfigList(t *testing.T) {
	got, err := parseConfigList("retention.ms=1000, cleanup.policy=[compact,delete],x=,SCRAM-SHA-256=[iterations=8192,password=s=t],")
	if err != nil {
		t.Fatal(err)
	}
	want := []configValue{
		{"retention.ms", "1000"}, {"cleanup.policy", "compact,delete"}, {"x", ""}, {"SCRAM-SHA-256", "iterations=8192,password=s=t"},
	}
	if len(got) != len(want) {
		t.Fatal(got)
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("%d: %v, want %v", i, got[i], want[i])
		}
	}
	for _, bad := range []string{"", "foo", "a=b,foo", "=b", ",a=b", ","} {
		if _, err := parseConfigList(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

// TestScramPasswordMayContainCommas checks that everything after "password=" is the password, as in
// Kafka. The only exception is a trailing ",iterations=N".
func TestScramPasswordMayContainCommas(t *testing.T) {
	for text, want := range map[string]struct {
		iterations int32
		password   string
	}{
		"password=secret":                      {4096, "secret"},
		"iterations=8192,password=a,b=c":       {8192, "a,b=c"},
		"iterations=-1,password=p":             {4096, "p"},
		"password=a,b,iterations=8192":         {8192, "a,b"},
		"iterations=8192,password=x,password=": {8192, "x,password="},
	} {
		u, err := parseScram("ann", kadm.ScramSha256, text)
		if err != nil || u.Iterations != want.iterations || u.Password != want.password {
			t.Errorf("%s: %d %q, %v", text, u.Iterations, u.Password, err)
		}
	}
	for _, bad := range []string{"", "secret", "password=", "iterations=8192", "iterations=many,password=p", "Password=p"} {
		if u, err := parseScram("ann", kadm.ScramSha256, bad); err == nil {
			t.Errorf("%q was taken for %v", bad, u)
		}
	}
}

func TestDescribedConfigsUseKafkasFormat(t *testing.T) {
	d := describedEntity{
		Type: topicEntities, Name: "orders", Configs: []describedConfig{describeConfig(kmsg.DescribeConfigsResponseResourceConfig{
			Name: "segment.bytes", Value: new("2000000"), Source: kmsg.ConfigSourceDynamicTopicConfig,
			ConfigSynonyms: []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
				{Name: "segment.bytes", Value: new("2000000"), Source: kmsg.ConfigSourceDynamicTopicConfig},
				{Name: "log.segment.bytes", Value: new("1073741824"), Source: kmsg.ConfigSourceDefaultConfig},
			},
		}), describeConfig(kmsg.DescribeConfigsResponseResourceConfig{Name: "secret", IsSensitive: true})},
	}
	var out bytes.Buffer
	d.print(tool.IO{Out: &out}, false)
	want := "Dynamic configs for topic orders are:\n" +
		"  segment.bytes=2000000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:segment.bytes=2000000, DEFAULT_CONFIG:log.segment.bytes=1073741824}\n" +
		"  secret=null sensitive=true synonyms={}\n"
	if out.String() != want {
		t.Errorf(" got %s\nwant %s", out.String(), want)
	}
}
