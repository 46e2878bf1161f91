package backup

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/backup/archive"
	"gregor/internal/backup/restore"
	"gregor/internal/backup/upkeep"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/setup"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// changeByte damages an object, and leaves its size.
func changeByte(t *testing.T, path string) {
	content := kit.MustGet(os.ReadFile(path))
	content[len(content)-1]++
	kit.Must(t, os.WriteFile(path, content, 0o600))
}

func TestABackupCopiesDamagedObjectsAgain(t *testing.T) {
	t.Parallel()
	// A new encrypted object has another name than the damaged one. A plain one replaces it.
	for name, key := range map[string]string{"plain": "", "encrypted": newKey(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, s := start(t), newStore(t)
			// The objects of the first topic are more than what a backup checks in any case.
			c.Run("topics --create --topic first --partitions 70")
			c.Run("topics --create --topic second")
			client := c.Client()
			for partition := range int32(70) {
				kit.Produce(t, client, &kgo.Record{Topic: "first", Partition: partition, Value: []byte("a")})
			}
			c.Produce("second", "b")
			c.backUp(s, key)

			t.Log("the backup finds this damage itself")
			changeByte(t, s.objects("/first/")[0])
			c.backUp(s, key)
			s.run(0, "verify"+key)

			t.Log("and learns of this one from verify")
			changeByte(t, s.objects("/second/")[0])
			s.run(1, "verify"+key, "Damaged or missing: 1.")
			c.backUp(s, key)
			s.run(0, "verify"+key)
			if g := c.backUp(s, key); g.WrittenBytes != 0 {
				t.Errorf("a backup after the repair has written %d bytes, want none", g.WrittenBytes)
			}
			c.restore(s, "--topics second --as copy"+key)
			c.wantRecords("copy", "0:b")
		})
	}
}

func TestAPruneChecksWhatReplacesAGeneration(t *testing.T) {
	t.Parallel()
	c, s, key := start(t), newStore(t), newKey(t)
	c.Run("topics --create --topic orders")
	c.Produce("orders", "a")
	first := c.backUp(s)
	c.backUp(s, key) // A new key makes a second copy.
	changeByte(t, s.objects(".encrypted-")[0])
	s.run(0, "prune --keep 0s --execute", "Deleted 0 generations, and 0 objects", "has missing or damaged objects")
	c.restore(s, "--topics orders --as copy --at "+first.At)
	c.wantRecords("copy", "0:a")

	c.backUp(s, key)
	s.run(0, "prune --keep 0s --execute", "Deleted 2 generations")
	s.run(0, "verify"+key)
}

func TestAPruneKeepsAGenerationUntilAllRestoresFromItHaveEnded(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	for _, topic := range []string{"orders", "payments", "other"} {
		c.Run("topics --create --topic " + topic)
		c.Produce(topic, "a")
	}
	c.backUp(s)
	c.Run("topics --delete --topic orders,payments")
	c.backUp(s)

	c.interruptRestore(s, "orders")
	c.restore(s, "--topics payments")
	s.run(0, "prune --keep 0s --execute", "Deleted 0 generations", "a restore from it has not ended")

	t.Log("the note of a restore that was given up expires")
	longAgo := time.Now().Add(-archive.RestoreNoteAge - time.Hour)
	kit.Must(t, os.Chtimes(s.objects("/restores/")[0], longAgo, longAgo))
	s.run(0, "prune --keep 0s", "Would delete 1 generation")

	c.restore(s, "--topics orders")
	c.wantRecords("orders", "0:a")
	if left := s.objects("/restores/"); len(left) > 0 {
		t.Errorf("the restores have left %q", left)
	}
	s.run(0, "prune --keep 0s --execute", "Deleted 1 generation")
}

// readOnly is a store that refuses all writes.
type readOnly struct{ objstore.Store }

func (readOnly) Put(context.Context, string, io.Reader, int64) error { return objstore.ErrRefused }

func TestAStoreThatTakesNoNotesCanBeRestoredAndVerified(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run("topics --create --topic orders")
	c.Produce("orders", "a")
	c.backUp(s)
	storage := kit.MustGet(setup.FromPropertiesAt(nil, kit.FileURL(s.dir)))
	storage.Store = readOnly{storage.Store}
	a := kit.MustGet(archive.New(storage))
	o := restore.Options{Client: connect.Through(c.Client()), Archive: a, Topics: "orders", As: "copy"}
	kit.Must(t, kit.MustGet(restore.Prepare(kit.Context(t), o)).Execute(kit.Context(t), new(atomic.Int64)))
	c.wantRecords("copy", "0:a")

	path := s.objects("/orders/")[0]
	changeByte(t, path)
	damage := fmt.Sprint(kit.MustGet(upkeep.Verify(kit.Context(t), a, time.Time{}, new(atomic.Int64))).Damage)
	if !strings.Contains(damage, filepath.Base(path)) || !strings.Contains(damage, "unless you delete the object") {
		t.Errorf("verify reports %s, want the object, and the advice to delete it", damage)
	}
}
