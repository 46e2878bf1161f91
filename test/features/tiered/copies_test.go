package tiered

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/test/kit"
)

// copyDirs copies the directories of a single broker. It tries again if the broker deletes a file
// meanwhile.
func (c *cluster) copyDirs(t *testing.T) (dir string) {
	kit.Eventually(t, func() error {
		dir = filepath.Join(t.TempDir(), "data")
		return os.CopyFS(dir, os.DirFS(c.broker(1).Dir))
	})
	return dir
}

func startCopy(t *testing.T, s store, dir string) *cluster {
	settings := append(brokerSettings(dir, 1), "node.id=1", s.url(), "remote.log.backup.interval.ms=200")
	return &cluster{store: s, brokers: []*kit.Server{kit.Start(t, kit.Options{Dir: dir, Extra: settings})}}
}

func (c *cluster) wantRefusal(t *testing.T, reason string) {
	t.Helper()
	if kit.AwaitMatch(t, c.broker(1).Log, reason+"|the remote store works")[0] != reason {
		t.Fatal("the copy has become the owner")
	}
}

func TestCopyOfTheDirectoriesOnlyReadsUntilItTakesOver(t *testing.T) {
	onlyOurs(t)
	original := startSingle(t, store{dir: t.TempDir()})
	p := original.newTopic(t, "events", onlyFirst)
	p.offload()
	kit.Must(t, original.broker(1).Stop())
	backup := original.copyDirs(t)
	original.broker(1).Restart(t)
	p.offload()
	objects := original.store.keys(t, p.name)

	old := startCopy(t, original.store, backup)
	old.tiered(t, 1, "check --delete-orphans --execute --older-than 0s", "nothing was deleted", "is a copy")
	const takeover = "claim --own-topics --give-up-segments --execute"
	old.tiered(t, 1, takeover, "still runs")

	fresh := startCopy(t, original.store, original.copyDirs(t))
	fresh.tool(t, "topics", "--delete", "--topic", p.name)
	fresh.tiered(t, 1, "claim --execute --own-topics --give-up-segments", "still runs")
	p.offload()
	p.wantRecordsFrom(0)
	left := original.store.keys(t, p.name)
	if slices.ContainsFunc(objects, func(key string) bool { return !slices.Contains(left, key) }) {
		t.Fatalf("of the objects %q, the copies have left %q", objects, left)
	}

	kit.Must(t, original.broker(1).Stop())
	old.tiered(t, 1, "claim --execute", "is behind", "newer segments of topic events", takeover)
	old.tiered(t, 0, takeover, "now owns the prefix")
	putBack := p.in(old, someSegments)
	putBack.offload()
	old.tiered(t, 0, "check --delete-orphans --execute --older-than 0s --earlier-generations", "Deleted")
	putBack.wantRecordsFrom(0)
}

func TestColdCopyThatStartsFirstDeletesNothingAndARenamedFolderGoesOn(t *testing.T) {
	onlyOurs(t)
	original := startSingle(t, store{dir: t.TempDir()})
	p := original.newTopic(t, "events", onlyFirst)
	p.offload()
	kit.Must(t, original.broker(1).Stop())

	copied := startCopy(t, original.store, original.copyDirs(t))
	copied.tool(t, "topics", "--delete", "--topic", p.name)
	copied.wantRefusal(t, "are copies or new")

	// Imitate a volume snapshot: copy the directories, but hard-link meta.properties so that it
	// keeps its inode.
	snapshot := original.copyDirs(t)
	kit.Must(t, os.Remove(filepath.Join(snapshot, "a", "meta.properties")))
	kit.Must(t, os.Link(filepath.Join(original.broker(1).Dir, "a", "meta.properties"), filepath.Join(snapshot, "a", "meta.properties")))
	startCopy(t, original.store, snapshot).wantRefusal(t, "snapshot of its volumes")

	renamed := filepath.Join(t.TempDir(), "renamed")
	kit.Must(t, os.Rename(original.broker(1).Dir, renamed))
	original = startCopy(t, original.store, renamed)
	p = p.in(original, someSegments)
	p.offload()
	kit.Must(t, original.broker(1).Stop())

	moved := startCopy(t, original.store, original.copyDirs(t))
	moved.tiered(t, 1, "claim", "claim --own-topics --execute")
	moved.tiered(t, 0, "claim --own-topics --execute", "now owns the prefix")
	kit.Must(t, moved.broker(1).Stop())
	startCopy(t, original.store, moved.copyDirs(t)).wantRefusal(t, "are copies or new")
	moved.broker(1).Restart(t)
	p = p.in(moved, 2*someSegments)
	p.offload()
	p.wantRecordsFrom(0)
}
