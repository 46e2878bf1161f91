package backup

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/backup/create"
	"gregor/internal/backup/upkeep"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/setup"
	"gregor/test/kit"
)

func TestOnlyAPruneDeletes(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	for _, topic := range []string{"orders", "gone"} {
		c.Run("topics --create --topic " + topic)
		c.Produce(topic, "a b")
	}
	first := c.backUp(s)
	c.Produce("orders", "c")
	c.DeleteBelow("orders", 2)
	c.Run("topics --delete --topic gone")
	c.backUp(s)
	c.restore(s, "--topics orders --as whole --at "+first.At)
	c.wantRecords("whole", "0:a 1:b")

	s.run(0, "prune --keep 1h --execute", "Deleted 0 generations, and 0 objects")
	s.run(0, "prune --keep 0s", "Would delete 1 generation, and 2 objects", "Nothing was changed.")
	s.run(0, "verify", "Checked 2 generations")
	s.run(0, "prune --keep 0s --execute", "Deleted 1 generation, and 2 objects", "stays as the last")
	s.run(0, "verify", "Checked 1 generation with 2 objects")
	if left := s.objects("/records/"); len(left) != 1 {
		t.Errorf("the store still has %q, want one piece", left)
	}
	c.restore(s, "--topics orders --as rest")
	c.wantRecords("rest", "2:c")
}

func TestAPruneKeepsTheGenerationOfAnUnfinishedRestore(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	for _, topic := range []string{"orders", "other"} {
		c.Run("topics --create --topic " + topic)
		c.Produce(topic, "a")
	}
	c.backUp(s)
	c.Run("topics --delete --topic orders")
	c.interruptRestore(s, "orders")

	c.backUp(s)
	s.run(0, "prune --keep 0s --execute", "Deleted 0 generations", "a restore from it has not ended")
	c.restore(s, "--topics orders")
	c.wantRecords("orders", "0:a")
	c.backUp(s)
	s.run(0, "prune --keep 0s --execute", "Deleted 2 generations")
}

func TestAPruneKeepsTheLastWholeGeneration(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run("topics --create --topic orders")
	c.Run("topics --create --topic other")
	var times []string
	for _, value := range []string{"a", "b", "c"} {
		c.Produce("orders", value)
		c.backUp(s, "--topics other")
		times = append(times, c.backUp(s).At)
	}
	kit.Must(t, os.Remove(s.objects("/orders/")[2]))
	// Unlike the JSON of a backup, a message keeps the zeros at the end of the milliseconds.
	lastWhole := backup.TimeText(kit.MustGet(time.Parse(time.RFC3339, times[1])))
	s.run(0, "prune --keep 0s --forget-others", "Would delete 4 generations", "Generation "+lastWhole+" stays")
	s.run(0, "prune --keep 0s --execute", "Deleted 3 generations", "each newer one of its cluster and its topics has missing or damaged")
	c.backUp(s)
	s.run(0, "prune --keep 0s --execute", "Deleted 2 generations")
}

// lateLoss is a store that calls happen before the first generation is written.
type lateLoss struct {
	objstore.Store
	happen func()
}

func (l *lateLoss) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	if strings.Contains(key, "/generations/") {
		l.happen()
		l.happen = func() {}
	}
	return l.Store.Put(ctx, key, body, size)
}

func TestABackupCopiesAgainWhatAPruneDeletesInTheLastMoment(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run("topics --create --topic orders")
	c.Produce("orders", "a")
	storage := kit.MustGet(setup.FromPropertiesAt(nil, kit.FileURL(s.dir)))
	storage.Store = &lateLoss{storage.Store, func() { kit.Must(t, os.Remove(s.objects("/orders/")[0])) }}
	kit.MustGet(create.Run(kit.Context(t), c.options(kit.MustGet(archive.New(storage)))))
	c.restore(s, "--topics orders --as copy")
	c.wantRecords("copy", "0:a")
}

// slowDeletion is a store that calls happen while its first deletion of records is on its way.
type slowDeletion struct {
	objstore.Store
	happen func()
}

func (d *slowDeletion) Delete(ctx context.Context, keys ...string) error {
	if slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(key, "/records/") }) {
		d.happen()
		d.happen = func() {}
	}
	return d.Store.Delete(ctx, keys...)
}

func TestABackupDoesNotRelyOnObjectsThatAPruneIsDeleting(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run("topics --create --topic other")
	c.backUp(s, "--topics other")
	c.Run("topics --create --topic orders")
	c.Produce("orders", "a")
	c.backUp(s)
	// This is what a run leaves that was interrupted a month ago.
	kit.Must(t, os.Remove(s.objects("/generations/")[1]))
	longAgo := time.Now().AddDate(0, -1, 0)
	kit.Must(t, os.Chtimes(s.objects("/orders/")[0], longAgo, longAgo))

	storage := kit.MustGet(setup.FromPropertiesAt(nil, kit.FileURL(s.dir)))
	storage.Store = &slowDeletion{storage.Store, func() { c.backUp(s) }}
	o := upkeep.PruneOptions{Before: time.Now().AddDate(0, 0, -14), Execute: true}
	kit.MustGet(upkeep.Prune(kit.Context(t), kit.MustGet(archive.New(storage)), o))
	s.run(0, "verify", "Checked 2 generations")
	c.restore(s, "--topics orders --as copy")
	c.wantRecords("copy", "0:a")
	if left := s.objects("/deletions/"); len(left) > 0 {
		t.Errorf("the prune has left %q", left)
	}
}
