package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestUpTiered moves records into the remote store that `gregor up --tiered` creates. It then
// restarts in three ways:
//   - Without --tiered, the start fails and no data is lost.
//   - Through a symlink to the data directory, the same store is used.
//   - After the data directory is renamed, it gets its own copy of the store.
func TestUpTiered(t *testing.T) {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our command, by a signal")
	}
	data := filepath.Join(t.TempDir(), "my data")
	start := func() (*kit.Process, string) {
		up := startUp(t, "--tiered", "--data", data, "--port", "0")
		return up, kit.AwaitMatch(t, up.Out.String, `(?s)listens at (localhost:\d+).*-tiered`)[1]
	}
	up, addr := start()
	kit.CreateTopic(t, addr, "t", 1, "remote.storage.enable", "true", "local.retention.bytes", "0", "internal.segment.bytes", "1000")
	client := kit.Client(t, addr)
	var sent []*kgo.Record
	for _, letter := range []string{"a", "b", "c"} {
		sent = append(sent, &kgo.Record{Topic: "t", Value: []byte(strings.Repeat(letter, 600))})
		kit.Produce(t, client, sent[len(sent)-1])
	}
	kit.Eventually(t, func() error {
		if got := kit.MustTool(t, "get-offsets", "--bootstrap-server", addr, "--topic", "t", "--time", "earliest-local"); got != "t:0:3\n" {
			return fmt.Errorf("the local start is %q", got)
		}
		return nil
	})
	interrupt(t, up, 5*time.Second)

	forgetful := startUp(t, "--data", data, "--port", "0")
	kit.AwaitText(t, forgetful.Out.String, "start it with gregor up --tiered")
	if code := forgetful.Wait(t); code != 1 {
		t.Errorf("the exit code without --tiered is %d, want 1", code)
	}
	original := data
	data = original + " link"
	if err := os.Symlink(original, data); err != nil {
		t.Fatal(err)
	}
	up, addr = start()
	kit.SameRecords(t, sent, kit.ReadPartition(t, addr, "t", 0, 3))
	interrupt(t, up, 5*time.Second)
	if exists(data + "-tiered") {
		t.Error("the link has got a store of its own")
	}

	data = filepath.Join(t.TempDir(), kit.OddName)
	if err := os.Rename(original, data); err != nil {
		t.Fatal(err)
	}
	_, addr = start()
	if err := os.Rename(original+"-tiered", original+"-gone"); err != nil {
		t.Fatal(err)
	}
	kit.SameRecords(t, sent, kit.ReadPartition(t, addr, "t", 0, 3))
}

// The data directory of `gregor up --tiered` is copied. The copy must be able to upload segments,
// even if the original has run in the meantime. The copy is then replaced by a fresh one, which
// must not reuse the first copy's remote store.
func TestACopyOfUpOwnsItsStore(t *testing.T) {
	u := newTerminal(t)
	tier := func(data string, end int64) {
		up := u.start(u.gregor("up", "--tiered", "--port=0", "--data", data), "Ctrl-C ends")
		addr := kit.AwaitMatch(t, up.Out.String, `listens at (localhost:\d+)`)[1]
		if end == 1 {
			kit.CreateTopic(t, addr, "t", 1, "remote.storage.enable", "true", "local.retention.bytes", "0")
		}
		kit.Produce(t, kit.Client(t, addr), &kgo.Record{Topic: "t", Value: []byte(data)})
		kit.Until(t, "the record has left "+data, func() bool {
			return kit.MustTool(t, "get-offsets", "--bootstrap-server", addr,
				"--topic", "t", "--time", "earliest-local") == fmt.Sprintf("t:0:%d\n", end)
		})
		if got := kit.ReadPartition(t, addr, "t", 0, end)[end-1].Value; string(got) != data {
			t.Errorf("the last record is %q, want %q", got, data)
		}
		interrupt(t, up, 5*time.Second)
	}
	tier("data", 1)
	u.run("cp -R data copy")
	tier("data", 2)
	tier("copy", 2)
	u.run("rm -r copy && cp -R data copy")
	u.start(u.gregor("up", "--tiered", "--port=0", "--data=copy"), "copy-tiered is left over")
}
