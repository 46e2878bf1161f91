package backup

import (
	"context"
	"iter"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/backup/create"
	"gregor/internal/backup/upkeep"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/setup"
	"gregor/test/kit"
)

// These tests run one command in the middle of another one.

func TestABackupThatIsOvertakenIsNotTheNewest(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run("topics --create --topic orders")
	c.Produce("orders", "a")
	kit.MustGet(create.Run(kit.Context(t), beforeFirstCopy(c.options(s.archive()), func() {
		c.Produce("orders", "b")
		c.backUp(s)
	})))
	s.run(0, "prune --keep 0s --execute", "Deleted 1 generation")
	c.restore(s, "--topics orders --as copy")
	c.wantRecords("copy", "0:a 1:b")
}

// interruptRestore leaves an unfinished restore of a topic.
func (c *cluster) interruptRestore(s *store, topic string) {
	c.T.Helper()
	path := s.objects("/" + topic + "/")[0]
	intact := kit.MustGet(os.ReadFile(path))
	kit.Must(c.T, os.WriteFile(path, make([]byte, len(intact)), 0o600))
	c.Fails("backup restore --execute --topics "+topic+s.from, "has not ended")
	kit.Must(c.T, os.WriteFile(path, intact, 0o600))
}

func TestABackupNoticesARestoreThatBeginsMeanwhile(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(*cluster, *store){
		"alone":              func(*cluster, *store) {},
		"after a deletion":   func(c *cluster, _ *store) { c.DeleteBelow("other", 2) },
		"after a new backup": func(c *cluster, s *store) { c.backUp(s) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, s := start(t), newStore(t)
			for _, topic := range []string{"orders", "other"} {
				c.Run("topics --create --topic " + topic)
				c.Produce(topic, "a")
			}
			c.backUp(s)
			c.Run("topics --delete --topic orders")
			c.Produce("other", "b c")
			c.commit("app", "other", 1)
			kit.MustGet(create.Run(kit.Context(t), beforeFirstCopy(c.options(s.archive()), func() {
				before(c, s)
				c.interruptRestore(s, "orders")
			})))
			s.run(0, "prune --keep 0s --execute", "a restore from it has not ended")
			c.restore(s, "--topics orders")
			c.wantRecords("orders", "0:a")
		})
	}
}

// pausedListing is a store that calls happen once, at a listing of a folder: before the listing, or
// after it.
type pausedListing struct {
	objstore.Store
	folder  string
	isAfter bool
	happen  func()
}

func (l *pausedListing) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[objstore.Object, error] {
	if !strings.Contains(prefix, l.folder) {
		return l.Store.ListAfter(ctx, prefix, after)
	}
	happen := l.happen
	l.happen = func() {}
	return func(yield func(objstore.Object, error) bool) {
		if l.isAfter {
			defer happen()
		} else {
			happen()
		}
		l.Store.ListAfter(ctx, prefix, after)(yield)
	}
}

func TestVerifyDoesNotMissWhatAPruneDeletesMeanwhile(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]pausedListing{
		"after the list of generations": {folder: "generations", isAfter: true},
		"before the list of pieces":     {folder: "records"},
		"after the list of pieces":      {folder: "records", isAfter: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, s := start(t), newStore(t)
			for _, topic := range []string{"orders", "lost"} {
				c.Run("topics --create --topic " + topic)
				c.Produce(topic, "a")
			}
			c.backUp(s)
			c.Produce("orders", "b")
			c.DeleteBelow("orders", 1)
			c.backUp(s)
			storage := kit.MustGet(setup.FromPropertiesAt(nil, kit.FileURL(s.dir)))
			at.Store = storage.Store
			at.happen = func() {
				s.run(0, "prune --keep 0s --execute", "Deleted 1 generation, and 1 object")
				kit.Must(t, os.Remove(s.objects("/lost/")[0]))
			}
			storage.Store = &at
			v := kit.MustGet(upkeep.Verify(kit.Context(t), kit.MustGet(archive.New(storage)), time.Time{}, new(atomic.Int64)))
			if len(v.Damage) != 1 || !strings.Contains(v.Damage[0], "lost") || v.Generations != 1 {
				t.Errorf("got %+v, want one generation, and only the damage of the topic lost", v)
			}
		})
	}
}

func TestAPruneThatIsOvertakenKeepsTheGenerationOfARestore(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	for _, topic := range []string{"orders", "other"} {
		c.Run("topics --create --topic " + topic)
		c.Produce(topic, "a")
	}
	c.backUp(s)
	c.Run("topics --delete --topic orders")
	c.backUp(s)
	c.interruptRestore(s, "orders")
	c.backUp(s)
	storage := kit.MustGet(setup.FromPropertiesAt(nil, kit.FileURL(s.dir)))
	storage.Store = &pausedListing{Store: storage.Store, folder: "records", happen: func() {
		c.backUp(s)
		kit.Must(t, os.Remove(s.objects("/generations/")[2])) // This is the first step of another prune.
	}}
	kit.MustGet(upkeep.Prune(kit.Context(t), kit.MustGet(archive.New(storage)), upkeep.PruneOptions{Before: time.Now(), Execute: true}))
	c.restore(s, "--topics orders")
	c.wantRecords("orders", "0:a")
}
