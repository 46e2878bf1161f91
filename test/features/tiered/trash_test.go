package tiered

import (
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestRemoteSegmentsComeBackFromTheTrashUnderAnotherName(t *testing.T) {
	onlyOurs(t)
	c := startSingle(t, store{dir: t.TempDir()}, "deleted.topic.retention.ms=86400000")
	trash := func(args ...string) {
		t.Helper()
		kit.MustTool(t, "trash", append(args, "--execute", "--bootstrap-server", c.seed())...)
	}
	const deleteAllOrphans = "check --delete-orphans --unknown-topics --older-than 0s --execute"
	first := c.newTopic(t, "events", onlyFirst)
	first.offload()
	first.client.Close()
	c.tool(t, "topics", "--delete", "--topic", "events")
	c.tiered(t, 0, deleteAllOrphans)
	trash("restore", "events", "--as", "renamed")
	c.tiered(t, 0, deleteAllOrphans)

	renamed := *first
	renamed.name = "renamed"
	for _, r := range renamed.records {
		r.Topic = renamed.name
	}
	p := renamed.in(c, len(first.records))
	p.offload()
	p.wantRecordsFrom(0)
	c.tiered(t, 0, "check --verify")
	p.client.Close()
	c.tool(t, "topics", "--delete", "--topic", "renamed")
	trash("empty")
	first.awaitNoObjects()
	p.awaitNoObjects()
}

func TestATieredTopicFromTheTrashGetsItsMarkersAndOutlastsItsLocalLogs(t *testing.T) {
	onlyOurs(t)
	c := startSingle(t, store{dir: t.TempDir()}, "deleted.topic.retention.ms=86400000")
	p := c.newTopic(t, "events", onlyFirst)
	p.offload()
	producer := c.client(t, kgo.TransactionalID("open"))
	kit.Must(t, producer.BeginTransaction())
	last := &kgo.Record{Topic: p.name}
	kit.Produce(t, producer, last)
	c.tool(t, "topics", "--delete", "--topic", p.name)
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryCommit))
	restore := []string{"restore", p.name, "--execute", "--bootstrap-server", c.seed()}
	kit.MustTool(t, "trash", restore...)
	if read := kit.ReadPartition(t, c.seed(), p.name, 0, last.Offset+1,
		kgo.FetchIsolationLevel(kgo.ReadCommitted())); len(read) != len(p.records)+1 {
		t.Fatalf("%d records are committed, want %d", len(read), len(p.records)+1)
	}

	c.tool(t, "topics", "--delete", "--topic", p.name)
	c.configure(t, "log.dirs.reserved.bytes", "1000000000000000000")
	kit.Until(t, "the local log has given way", func() bool {
		return strings.Contains(kit.MustTool(t, "trash", "list", "--bootstrap-server", c.seed()), "records are missing")
	})
	c.configure(t, "log.dirs.reserved.bytes", "-1")
	kit.MustTool(t, "trash", append(restore, "--accept-loss")...)
	p.in(c, copiedEnd).wantRecordsFrom(0)
}

func TestADrillsTopicInTheTrashPreventsATakeover(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	lost.newTopic(t, "events", onlyFirst).offload()
	lost.awaitBackup(t)
	lost.crash()
	c := startSingle(t, s, "deleted.topic.retention.ms=86400000")
	c.tiered(t, 0, "restore --execute --read-only", "Restored 1 topic")
	c.tool(t, "topics", "--delete", "--topic", "events")
	c.tiered(t, 1, "claim --execute --force", "has topic events of the store")
	kit.MustTool(t, "trash", "empty", "--execute", "--bootstrap-server", c.seed())
	c.tiered(t, 0, "claim --execute --force", "now owns the prefix")
}
