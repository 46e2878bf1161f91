package tiered

import (
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/backup"
	"gregor/test/kit"
)

// The only broker loses its disk, and keeps running without its committed offsets and schemas. The
// backup in the remote store must still preserve them.
func TestADamagedClusterDoesNotSpoilTheBackup(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	schemas := newRegistry(t)
	damaged := startBrokerAndController(t, s, schemas.setting())
	old := damaged.newTopic(t, "events", onlyFirst)
	old.offload()
	old.commit("billing", 30)
	schemas.wantID(t, "int", 1)
	damaged.awaitBackup(t)

	kit.Must(t, damaged.broker(1).Stop())
	kit.Must(t, os.RemoveAll(damaged.broker(1).Dir))
	damaged.broker(1).Restart(t)
	admin := kadm.NewClient(damaged.client(t))
	kit.Eventually(t, func() error {
		kit.Tool(kit.Context(t), t, "", "recover", "--execute", "--bootstrap-server", damaged.seed())
		return kit.Whole(kit.Context(t), admin, 1)
	})
	afterLoss := schemas.register(t, "long")
	if afterLoss < 10_000 {
		t.Errorf("after the loss a schema gets the id %d, which may have been given without the controller", afterLoss)
	}
	old.commit("billing", 0)
	damaged.tiered(t, 0, "claim --own-topics --give-up-segments --force --execute")
	damaged.awaitBackup(t)
	damaged.crash()

	schemas = newRegistry(t)
	c := startSingle(t, s, schemas.setting())
	refusal := c.tiered(t, 1, "restore --execute", "offsets of groups in topic events", "schemas, and went on", "--at latest")
	at := regexp.MustCompile(`--at \d\S+`).FindString(refusal)
	c.tiered(t, 0, "generations", at, "Damaged objects: 0")
	c.tiered(t, 0, "restore --at latest", at)
	c.tiered(t, 0, "restore --execute "+at, "Restored 1 topic and the schemas")
	events := old.in(c, copiedEnd)
	events.wantRecordsFrom(0)
	events.wantCommitted("billing", 30)
	schemas.wantID(t, "int", 1)
	schemas.wantID(t, "double", afterLoss+100_001)
}

// An operator deletes records by mistake, and then puts the deleted objects back into the remote
// store, as bucket versioning allows. gregor tiered restore --at must restore the state before the
// deletion.
func TestRestoreFromBeforeAMistake(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	old := lost.newTopic(t, "events", onlyFirst)
	old.offload()
	old.commit("billing", 30)
	lost.awaitBackup(t)
	at := " --at " + backup.TimeText(time.Now())

	versions := map[string][]byte{}
	for _, path := range s.keys(t, old.name) {
		content, err := os.ReadFile(path)
		kit.Must(t, err)
		versions[path] = content
	}
	old.deleteBefore(copiedEnd)
	old.awaitNoObjects()
	old.offload()
	old.commit("billing", 70)
	lost.newTopic(t, "later", onlyFirst).offload()
	for path, content := range versions {
		kit.Must(t, os.WriteFile(path, content, 0o644))
	}
	lost.tiered(t, 0, "check --older-than 0s --earlier-generations", "deletes 4 orphans")
	lost.tiered(t, 0, "check --older-than 0s --delete-orphans --execute", "earlier generation of the backup may need it")
	lost.awaitBackup(t)
	lost.crash()

	schemas := newRegistry(t)
	c := startSingle(t, s, schemas.setting(), "remote.log.backup.interval.ms=600000")
	c.tiered(t, 1, "restore --at tuesday", "is not a time")
	c.tiered(t, 1, "restore --at 2001-01-01T00:00:00Z", "no topic from")
	c.tiered(t, 0, "restore --execute"+at, "Restored 1 topic", "newer than the chosen time: later", "leaves out 4 segments")
	if !s.hasSaved(t, func(l backup.Log) bool { return l.LeaderEpoch > 100 }) {
		t.Error("the restore has ended before the store knows which history it has chosen")
	}
	// Schema ids start at 1, because the original cluster had no schema registry.
	schemas.wantID(t, "int", 1)
	events := old.in(c, copiedEnd)
	events.wantRecordsFrom(0)
	events.wantCommitted("billing", 30)
	c.tiered(t, 0, "restore --execute", "Restored 1 topic")
}

// hasSaved reports whether the latest backup of any broker has a log entry that satisfies the given
// predicate. It uses backup.Load, as a restore does, because a broker's first backup briefly exists
// only under generations/.
func (s store) hasSaved(t *testing.T, fits func(backup.Log) bool) bool {
	directory, err := objstore.OpenDirectory(vfs.OS{}, s.dir)
	kit.Must(t, err)
	clusters, err := backup.Load(t.Context(), directory, "")
	kit.Must(t, err)
	return slices.ContainsFunc(clusters, func(c *backup.Cluster) bool {
		return slices.ContainsFunc(c.Files, func(f *backup.File) bool { return slices.ContainsFunc(f.Logs, fits) })
	})
}

func TestADeletionOfRecordsIsSavedAtOnce(t *testing.T) {
	onlyOurs(t)
	c := startSingle(t, store{dir: t.TempDir()}, "remote.log.backup.interval.ms=600000")
	p := c.newTopic(t, "events", onlyFirst)
	p.offload()
	// Delete records three times, because the first backups might have been triggered by the topic
	// creation instead.
	for _, start := range []int64{1, 2, 3} {
		p.deleteBefore(start)
		kit.Until(t, "the backup has the new start", func() bool {
			return c.store.hasSaved(t, func(l backup.Log) bool { return l.Start == start })
		})
	}
}
