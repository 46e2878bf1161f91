// Package transactions sends gregor every version of every request about transactions. It compares
// the responses with those of Apache Kafka 4.4.0, which are recorded in testdata. To record them
// again, start Kafka and run
//
//	go test ./test/protocol/transactions -run Same -kafka localhost:9092
package transactions

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

var kafka = flag.String("kafka", "", "address of a new Apache Kafka 4.4.0 broker; rewrites testdata with its answers")

func TestMain(m *testing.M) { kit.Main(m) }

func TestSameAnswersAsKafka(t *testing.T) {
	addr := *kafka
	if addr == "" {
		addr = kit.Start(t, kit.Options{Ours: true}).Addr
	}
	newScript(t, addr, "").warmUp()
	for _, sc := range scenes {
		t.Run(sc.name, func(t *testing.T) {
			s := newScript(t, addr, sc.name)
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

func compare(t *testing.T, want, got string) {
	t.Helper()
	w, g := strings.Split(want, "\n"), strings.Split(got, "\n")
	for i := range max(len(w), len(g)) {
		switch {
		case i >= len(w):
			t.Errorf("more than Kafka: %s", g[i])
		case i >= len(g):
			t.Errorf("missing: %s", w[i])
		case w[i] != g[i]:
			t.Errorf("\n kafka %s\n ours  %s", w[i], g[i])
		}
	}
}
