package feed

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
)

const snapshotPath = "/data/" + SnapshotFile

func TestAStartAfterACrashReadsOnlyWhatTheSnapshotLacks(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		n := kit.Size(20_000, 1_000_000)
		c.change(func() {
			c.createTopic()
			var values [][]byte
			for i := range n {
				value, _ := catalog.EncodeAdd(segment(i, tiered.CopyStarted))
				values = append(values, value)
			}
			for batch := range slices.Chunk(values, 1000) {
				c.logs[home].appendValues(batch...)
			}
		})
		c.start(1) // never closed, as in a crash
		c.change(func() { c.logs[home].add(n, n+1) })
		if got := c.start(1).Stats(); got.RecordsRead != 2 || got.Segments != n+2 || got.Loaded != testPartitions {
			t.Errorf("got %+v, want %d segments after 2 records", got, n+2)
		}
	})
}

func TestASnapshotIsNotServedBeforeTheLeaderHasConfirmedIt(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		c.change(func() { c.logs[home].add(0) })
		b.Close()
		c.change(func() { c.logs[home].fault = kerr.TopicAuthorizationFailed })
		b = c.start(1)
		afterRetries()
		if _, err := b.View(orders); !errors.Is(err, ErrNotLoaded) || strings.Count(b.logged.String(), "may not read") != 1 {
			t.Errorf("View returns %v, and the log says %q", err, b.logged.String())
		}
		c.change(func() { c.logs[home].fault = nil })
		afterRetries()
		c.expect(b, 0)
		if read := b.Stats().RecordsRead; read != 0 {
			t.Errorf("%d records were read again", read)
		}
	})
}

func TestADamagedSnapshotIsNotUsed(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		c.change(func() { c.logs[home].add(0, 1) })
		b.Close()
		file, err := c.fs.Open(snapshotPath)
		c.must(err)
		good, err := io.ReadAll(io.NewSectionReader(file, 0, 1<<20))
		c.must(errors.Join(err, file.Close()))
		for i := range good {
			flipped := slices.Clone(good)
			flipped[i] ^= 0x40
			for _, bad := range [][]byte{flipped, good[:i]} {
				c.must(vfs.WriteFile(c.fs, snapshotPath, bad, vfs.Unsynced))
				b = c.start(1)
				c.expect(b, 0, 1)
				if b.Stats().RecordsRead != 2 || !strings.Contains(b.logged.String(), "cannot use the snapshot") {
					t.Fatalf("a snapshot with damage at byte %d was used: %s", i, b.logged.String())
				}
				b.Close()
			}
		}
	})
}
