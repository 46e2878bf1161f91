package up

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/test/kit"
)

// starts has the overrides of consecutive starts, and the retention that is then in force.
var starts = []struct{ overrides, want string }{
	{"log.retention.ms=-1 num.partitions=2 log.cleaner.enable=false", "log.retention.ms=-1 log.cleaner.enable=false"},
	{"", "log.retention.ms=-1 log.cleaner.enable=false"},
	{"offsets.retention.minutes=99999", "log.retention.ms=-1 log.cleaner.enable=false offsets.retention.minutes=99999"},
	{"log.retention.hours=5 log.cleaner.enable=true", "log.retention.hours=5 log.cleaner.enable=true offsets.retention.minutes=99999"},
	{"", "log.retention.hours=5 log.cleaner.enable=true offsets.retention.minutes=99999"},
}

func wantRetention(t *testing.T, start int, props map[string]string) {
	t.Helper()
	want := kit.MustGet(parseOverrides(strings.Fields(starts[start].want)))
	delete(props, "deleted.topic.retention.ms") // A secured cluster sets it by itself.
	if got := retentionOf(props); !maps.Equal(got, want) || start > 0 && props["num.partitions"] == "2" {
		t.Errorf("start %d: got %v, want the retention %v and no other earlier override", start, props, want)
	}
}

func TestASingleBrokerRemembersOverridesOfRetention(t *testing.T) {
	dir := t.TempDir()
	for i, c := range starts {
		s := &start{io: tool.IO{Out: io.Discard}, overrides: kit.MustGet(parseOverrides(strings.Fields(c.overrides)))}
		kit.Must(t, s.recallRetention(dir))
		wantRetention(t, i, s.overrides)
		kit.Must(t, s.saveRetention(dir))
	}
	kit.Must(t, os.WriteFile(filepath.Join(dir, retentionFile), nil, 0o600))
	if err := new(start).recallRetention(dir); err == nil {
		t.Error("a start went on without the retention in a damaged file")
	}
}

func TestAClusterRemembersOverridesOfRetentionAlsoForAddedBrokers(t *testing.T) {
	for _, isSecure := range []bool{false, true} {
		dir := t.TempDir()
		for i, c := range starts {
			args := []string{"--brokers", strconv.Itoa(2 + i)}
			if isSecure {
				args = []string{"--secure"}
			}
			for pair := range strings.FieldsSeq(c.overrides) {
				args = append(args, "--override", pair)
			}
			for _, n := range prepared(t, dir, args...).Nodes {
				wantRetention(t, i, kit.MustGet(config.ReadProperties(n.File)))
			}
		}
	}
}
