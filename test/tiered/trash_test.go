package tiered

import (
	"testing"

	"gregor/test/kit"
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
