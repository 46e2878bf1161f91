package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// problemCount returns a regular expression for the metrics line that reports n problems of a kind.
func problemCount(kind string, n int) string {
	return fmt.Sprintf(`^gregor_problems\{kind=%q.*\} %d$`, kind, n)
}

// This test checks that storage problems on a broker's disk appear in its metrics until they are
// fixed. It covers only a few kinds, because package log tests the detection of each.
func TestFaultsOfLogsAreVisibleUntilTheyEnd(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{Ours: true, Extra: []string{anyPort, "log.retention.check.interval.ms=100", "log.scrub.interval.ms=100"}})
	n := []node{{s, t}}
	cl := kit.Client(t, s.Addr, kgo.ProducerBatchCompression(kgo.NoCompression()))
	admin := kadm.NewClient(cl)
	settings := map[string]*string{"message.timestamp.after.max.ms": new("9223372036854775807")}
	if _, err := admin.CreateTopics(kit.Context(t), 1, 1, settings, "damaged", "future"); err != nil {
		t.Fatal(err)
	}
	kit.Produce(t, cl, &kgo.Record{Topic: "future", Timestamp: time.Now().AddDate(1, 0, 0)})
	for _, value := range []string{"first", "second", "third"} {
		kit.Produce(t, cl, &kgo.Record{Topic: "damaged", Value: []byte(value)})
	}
	replaceInFile(t, filepath.Join(s.Dir, "damaged-0", "00000000000000000000.log"), "second", "SECOND")
	stray := filepath.Join(s.Dir, "t-0."+strings.Repeat("0", 32)+"-stray")
	if err := os.Mkdir(stray, 0o755); err != nil {
		t.Fatal(err)
	}
	await("/metrics", n, problemCount("damaged_records", 1), problemCount("future_timestamp", 1), problemCount("set_aside_data", 1),
		`^gregor_damaged_ranges 1$`, `^gregor_scrub_passes_total [1-9]`,
		`^kafka_log_logcleanermanager_uncleanable_bytes\{logDirectory=.*\} 0$`)

	if err := os.Remove(stray); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.DeleteTopics(kit.Context(t), "damaged", "future"); err != nil {
		t.Fatal(err)
	}
	await("/metrics", n, problemCount("damaged_records", 0), problemCount("future_timestamp", 0),
		problemCount("set_aside_data", 0), `^gregor_damaged_ranges 0$`)
}

func replaceInFile(t *testing.T, path, old, with string) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte(with), int64(strings.Index(string(content), old))); err != nil {
		t.Fatal(err)
	}
}
