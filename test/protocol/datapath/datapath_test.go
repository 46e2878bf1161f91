// Package datapath produces, fetches, looks for offsets and deletes records in every version of
// every request, and compares the answers with those of Apache Kafka 4.4.0, which are in testdata.
// The versions that Kafka 4 has removed are compared with 3.9.2.
// The soak starts Apache Kafka and compares its answers with testdata too. To write testdata anew:
//
//	GREGOR_INTEROP=1 go test ./test/protocol/datapath -run Recordings -rewrite
package datapath

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

var rewrite = flag.Bool("rewrite", false, "write Apache Kafka's answers to testdata")

// referenceEnv names the environment variable with the address of a running Apache Kafka broker. If
// it is not set, the tests start their own.
const referenceEnv = "KAFKA_REFERENCE_BOOTSTRAP"

func TestMain(m *testing.M) { kit.Main(m) }

// settings apply to both Kafka and gregor. With one partition per internal topic, the coordinators
// are ready sooner.
var settings = []string{
	"offsets.topic.num.partitions=1",
	"transaction.state.log.num.partitions=1",
}

func TestSameAnswersAsKafka(t *testing.T) {
	// With this setting, gregor refuses the same versions as Apache Kafka 4.
	addr := kit.Start(t, kit.Options{Ours: true, Extra: append([]string{"old.clients.enable=false"}, settings...)}).Addr
	expected, allUsed := ofOne.use()
	whole := playAll(t, addr, scenes, func(t *testing.T, file, got string) {
		compare(t, file, "ours", got, expected)
	})
	if whole {
		allUsed(t)
	}
}

// TestRecordings checks that Apache Kafka's responses still match the golden files in testdata.
func TestRecordings(t *testing.T) {
	skipRecordings(t)
	// Run in parallel, because Apache Kafka is slow to start.
	t.Parallel()
	playAll(t, apache(t), scenes, recorded)
}

// skipRecordings skips the test, except in soak runs and with -rewrite. It is for tests that only
// compare Apache Kafka with its own recorded responses.
func skipRecordings(t *testing.T) {
	t.Helper()
	if !*rewrite {
		kit.SoakOnly(t)
	}
}

// recorded compares Apache Kafka's responses with a golden file. If the rewrite flag is set, it
// updates the file instead.
func recorded(t *testing.T, file, got string) {
	t.Helper()
	if !*rewrite {
		compare(t, file, "now", got, func(line string) string { return line })
	} else if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
		t.Fatal(err)
	}
}

// apache returns the address of an Apache Kafka broker, and starts one if necessary.
func apache(t *testing.T) string {
	t.Helper()
	if addr := os.Getenv(referenceEnv); addr != "" {
		return addr
	}
	return startNode(t, kafka(t))
}

func startNode(t *testing.T, k *reference.Kafka) string {
	t.Helper()
	dir := t.TempDir()
	node, err := k.StartNode(t.Context(), reference.NodeOptions{
		Dir: dir, DataDir: filepath.Join(dir, "data"), Port: kit.FreePort(t), NodeID: 1, Extra: settings,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Kill)
	return node.Addr
}

// kafka returns the Apache Kafka release to compare with. It skips the test unless GREGOR_INTEROP
// is set.
func kafka(t *testing.T) *reference.Kafka { return release(t, reference.Version) }

func release(t *testing.T, version string) *reference.Kafka {
	t.Helper()
	if os.Getenv("GREGOR_INTEROP") == "" {
		t.Skipf("run make interop, or set %s to the address of an Apache Kafka %s broker", referenceEnv, reference.Version)
	}
	k, err := reference.Fetch(t.Context(), version)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// playAll runs each scenario, and passes its transcript to the done function. It returns false if
// -run has excluded any scenario.
func playAll(t *testing.T, addr string, scenes []scene, done func(t *testing.T, file, got string)) (whole bool) {
	t.Helper()
	played := 0
	run := fmt.Sprintf("run%d-", time.Now().UnixNano())
	newScript(t, addr, "", run).warmUp()
	for _, sc := range scenes {
		t.Run(sc.name, func(t *testing.T) {
			s := newScript(t, addr, sc.name, run)
			sc.play(s)
			done(t, filepath.Join("testdata", sc.name+".txt"), s.text.String())
			played++
		})
	}
	return played == len(scenes)
}

// compare compares a transcript with a golden file, and reports the lines that appear in only one
// of them. It first applies the change function to each line of the file.
func compare(t *testing.T, file, who, got string, change func(string) string) {
	t.Helper()
	recorded, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want, have := eachVersion(string(recorded)), eachVersion(got)
	for i := range want {
		want[i] = change(want[i])
	}
	if slices.Equal(want, have) {
		return
	}
	var lines []string
	only := func(who string, some, others []string) {
		for _, line := range some {
			if !slices.Contains(others, line) {
				lines = append(lines, fmt.Sprintf("%-5s %s", who, line))
			}
		}
	}
	only("kafka", want, have)
	only(who, have, want)
	if len(lines) == 0 {
		lines = append([]string{"the same lines in another order"}, have...)
	}
	// Group the lines by test step, because the same difference usually appears in many API
	// versions.
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(step(a), step(b)) })
	if len(lines) > shown {
		lines = append(lines[:shown], fmt.Sprintf("and %d lines more", len(lines)-shown))
	}
	t.Errorf("%s:\n%s", file, strings.Join(lines, "\n"))
}

// shown is the most lines that a failed comparison prints.
const shown = 60

// step returns the description of the request in a transcript line, which is the text between the
// API version and the colon.
func step(line string) string {
	_, line, _ = strings.Cut(line, " v")
	_, line, _ = strings.Cut(line, " ")
	line, _, _ = strings.Cut(line, ":")
	return line
}

// eachVersion expands version ranges. For example, a line that starts with "v3-7" becomes five
// lines, from "v3" to "v7". The result is sorted by version.
func eachVersion(text string) (lines []string) {
	byVersion := map[int][]string{}
	last := 0
	for line := range strings.Lines(text) {
		versions, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		first, to, several := strings.Cut(strings.TrimPrefix(versions, "v"), "-")
		from, _ := strconv.Atoi(first)
		until := from
		if several {
			until, _ = strconv.Atoi(to)
		}
		for v := from; v <= until; v++ {
			byVersion[v] = append(byVersion[v], fmt.Sprintf("v%d %s", v, rest))
		}
		last = max(last, until)
	}
	for v := range last + 1 {
		lines = append(lines, byVersion[v]...)
	}
	return lines
}
