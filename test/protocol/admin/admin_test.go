// Package admin sends gregor every version of the admin requests for topics, configurations and the
// cluster. It compares the responses with those of Apache Kafka 4.4.0, which are recorded in
// testdata. To record them again, start Kafka and run:
//
//	go test ./test/protocol/admin -run Same -kafka localhost:9092
package admin

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

var rewrite = flag.Bool("rewrite", false, "write Apache Kafka's answers about permissions and tokens to testdata")

var kafka = flag.String("kafka", "", "address of a new Apache Kafka 4.4.0 broker with node.id=1; rewrites testdata with its answers")

func TestMain(m *testing.M) { kit.Main(m) }

func TestSameAnswersAsKafka(t *testing.T) {
	addr := *kafka
	if addr == "" {
		addr = kit.Start(t, kit.Options{Ours: true}).Addr
	}
	for _, sc := range scenes {
		t.Run(sc.name, func(t *testing.T) {
			s := newScript(t, addr, map[string]string{})
			if sc.name == "throttling" && *kafka == "" {
				s = withLongQuotaWindows(t)
			}
			sc.play(s)
			got := s.text.String()
			file := filepath.Join("testdata", sc.name+".txt")
			if *kafka != "" {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			compare(t, string(want), got)
		})
	}
}

// compare fails the test if gregor's transcript differs from Kafka's. It prints the differing lines
// of each step.
func compare(t *testing.T, want, got string) {
	t.Helper()
	w, g := steps(want), steps(got)
	for i := range max(len(w), len(g)) {
		switch {
		case i >= len(w):
			t.Errorf("more than Kafka: %s", g[i][0])
		case i >= len(g):
			t.Errorf("missing: %s", w[i][0])
		case !slices.Equal(w[i], g[i]):
			var b strings.Builder
			for _, l := range w[i] {
				if !slices.Contains(g[i], l) {
					b.WriteString("\n kafka" + l)
				}
			}
			for _, l := range g[i] {
				if !slices.Contains(w[i], l) {
					b.WriteString("\n ours " + l)
				}
			}
			t.Errorf("%s%s", w[i][0], b.String())
		}
	}
}

// steps cuts a transcript into its steps.
func steps(text string) (all [][]string) {
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, " ") {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], strings.TrimSuffix(line, "\n"))
	}
	return all
}

// kafkaRequest matches the description of the request in Kafka's authorization errors. That text
// includes connection details, which differ between runs.
var kafkaRequest = regexp.MustCompile(`Request (Request\(.*?\)|\w+) needs `)

// alike normalizes a transcript for comparison. It removes the request details from error messages,
// and sorts the response lines of each step.
func alike(text string) string {
	var out strings.Builder
	for _, step := range steps(kafkaRequest.ReplaceAllString(text, "Request R needs ")) {
		slices.Sort(step[1:])
		out.WriteString(strings.Join(step, "\n") + "\n")
	}
	// When Kafka denies a password change, its response omits the user name.
	return strings.ReplaceAll(out.String(), `"User":"nobody"`, `"User":""`)
}
