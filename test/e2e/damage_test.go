package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// sealed lists a partition's segment files on a node, oldest first, without the active segment.
func sealed(t *testing.T, s *kit.Server, partition string) []string {
	t.Helper()
	var files []string
	err := filepath.WalkDir(s.Dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && filepath.Base(filepath.Dir(path)) == partition && strings.HasSuffix(path, ".log") {
			files = append(files, path)
		}
		return nil
	})
	slices.Sort(files)
	if err != nil || len(files) < 4 {
		t.Fatalf("%s of %s has segments %v, %v", partition, s.Dir, files, err)
	}
	return files[:len(files)-1]
}

// damageFile flips a bit in the middle of a file.
func damageFile(t *testing.T, path string) (before []byte) {
	t.Helper()
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte{before[len(before)/2] ^ 0x10}, int64(len(before)/2)); err != nil {
		t.Fatal(err)
	}
	return before
}

func awaitFile(t *testing.T, path string, want []byte) {
	t.Helper()
	kit.Until(t, path+" is repaired", func() bool {
		got, err := os.ReadFile(path)
		return err == nil && bytes.Equal(got, want)
	})
}

// TestDamageIsRepaired flips bits in segments of a leader and of a follower, both while the broker
// runs and while it is stopped. Consumers must read the original records, the files must be
// repaired, and `gregor check` must pass.
func TestDamageIsRepaired(t *testing.T) {
	parallelInGate(t)
	c := startCluster(t, "log.scrub.interval.ms=500", "unclean.leader.election.enable=false")
	h := newHeavyTopic(t, c)
	h.produce(60)
	leader := h.leader()
	follower := leader%3 + 1
	// Corrupt a segment while its broker is running. The periodic background check detects the
	// damage.
	for _, id := range []int32{leader, follower} {
		path := sealed(t, c.Node(id), "t-0")[1]
		want := damageFile(t, path)
		awaitFile(t, path, want)
		// The broker logs this only after it has repaired the file, so wait for the message.
		kit.AwaitText(t, c.Node(id).Log, "damaged records copied from another replica")
	}
	h.check()
	// Corrupt a segment while its broker is stopped. The first read after the restart detects the
	// damage.
	for _, id := range []int32{leader, follower} {
		path := sealed(t, c.Node(id), "t-0")[0]
		if err := c.Node(id).Stop(); err != nil {
			t.Fatal(err)
		}
		want := damageFile(t, path)
		c.Node(id).Restart(t)
		h.check()
		awaitFile(t, path, want)
	}
	h.checkFiles()
}

// TestDamageOfTheOnlyReplica corrupts a segment of a partition with one replica. The broker must
// serve the intact records, return a retriable error for the damaged ones, and log which file is
// damaged.
func TestDamageOfTheOnlyReplica(t *testing.T) {
	if kit.Apache() {
		t.Skip("a broker of ours")
	}
	s := kit.Start(t, kit.Options{Ours: true})
	kit.CreateTopic(t, s.Addr, "t", 1, "segment.bytes", "1048576")
	cl := kit.Client(t, s.Addr, kgo.ProducerBatchCompression(kgo.NoCompression()))
	const n = 60
	for i := range n {
		kit.Produce(t, cl, &kgo.Record{Topic: "t", Value: fmt.Appendf(nil, "%d %s", i, strings.Repeat("x", 100_000))})
	}
	path := sealed(t, s, "t-0")[1]
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	damageFile(t, path)
	s.Restart(t)
	reader := kit.Client(t, s.Addr, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(n - 5)}}))
	if got := reader.PollFetches(kit.Context(t)); got.NumRecords() == 0 || got.Err() != nil {
		t.Errorf("behind the damage: %d records, %v", got.NumRecords(), got.Err())
	}
	first := kit.Client(t, s.Addr, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(0)}}))
	last := int64(-1)
	kit.Until(t, "the broker has found the damage", func() bool {
		// The poll needs a timeout, because a fetch of the damaged batch returns no records.
		polling, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		first.PollRecords(polling, 10).EachRecord(func(r *kgo.Record) { last = r.Offset })
		return strings.Contains(s.Log(), "damaged records found")
	})
	if text := s.Log(); !strings.Contains(text, filepath.Base(path)) || !strings.Contains(text, "damaged records found") {
		t.Error("the log does not tell the place")
	}
	if last >= n-1 {
		t.Errorf("records up to %d were served", last)
	}
}
