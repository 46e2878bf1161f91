package e2e

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor"
	"gregor/test/kit"
)

// TestEmbedded runs two brokers inside this process. They must form separate clusters, and leave no
// goroutines running when they are closed.
func TestEmbedded(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	for round := range 2 {
		var brokers []*gregor.Broker
		for _, dir := range dirs {
			b, err := gregor.Start(kit.Context(t), gregor.Config{Dir: dir})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { b.Close() })
			brokers = append(brokers, b)
		}
		if brokers[0].ClusterID() == brokers[1].ClusterID() {
			t.Error("two brokers are one cluster")
		}
		if round == 0 {
			for i, b := range brokers {
				kit.CreateTopic(t, b.Addr(), "kept", 1)
				c := kit.Client(t, b.Addr())
				kit.Produce(t, c, &kgo.Record{Topic: "kept", Value: []byte(dirs[i])})
				c.Close()
			}
		}
		for i, b := range brokers {
			if got := kit.ReadPartition(t, b.Addr(), "kept", 0, -1); len(got) != 1 || string(got[0].Value) != dirs[i] {
				t.Errorf("broker %d holds %d records", i, len(got))
			}
			start := time.Now()
			if err := b.Close(); err != nil {
				t.Error(err)
			}
			kit.AtMost(t, "the end of a broker", time.Since(start), 3*time.Second)
		}
	}
	// Check that no broker goroutine is left. Ignore other goroutines, because the test's clients
	// may still be shutting down.
	stacks := make([]byte, 1<<20)
	kit.Eventually(t, func() error {
		for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
			if strings.Contains(stack, "gregor/internal") {
				return fmt.Errorf("a goroutine outlives its broker:\n%s", stack)
			}
		}
		return nil
	})
}

// TestEmbeddedRefusesBadSettings checks that nothing is written before the settings are known to be
// good.
func TestEmbeddedRefusesBadSettings(t *testing.T) {
	dir := t.TempDir() + "/new"
	_, err := gregor.Start(kit.Context(t), gregor.Config{Dir: dir, Properties: map[string]string{"log.segment.bytes": "many"}})
	if err == nil || !strings.Contains(err.Error(), "log.segment.bytes") || !strings.Contains(err.Error(), "many") {
		t.Errorf("the error does not name key and value: %v", err)
	}
	if exists(dir) {
		t.Error("a directory was made for settings that were refused")
	}
}
