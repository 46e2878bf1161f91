package settings

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/metadata"
)

// Settings without effect cause one warning. Settings that work cause none.
func TestWarnsOfWhatHasNoEffect(t *testing.T) {
	var out bytes.Buffer
	p := WithoutEffect{slog.New(slog.NewTextHandler(&out, nil))}
	image := metadata.NewImage("c")
	step := func(want string, records ...metadata.Record) {
		t.Helper()
		out.Reset()
		delta := metadata.NewDelta(image)
		for _, r := range records {
			if err := delta.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		next := delta.Image(image.Offset()+1, 1)
		p.Publish(delta, next)
		image = next
		if got := out.String(); want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("logged %q, want %q", got, want)
		}
	}
	value := "50000"
	set := func(kind metadata.ConfigKind, name, key string) metadata.Record {
		return &metadata.ConfigRecord{ResourceType: int8(kind), ResourceName: name, Name: key, Value: &value}
	}
	step("keys=metric.reporters", set(metadata.BrokerConfig, "", "metric.reporters"))
	step("", set(metadata.BrokerConfig, "", "metric.reporters"), set(metadata.TopicConfig, "t", "retention.ms"))
}
