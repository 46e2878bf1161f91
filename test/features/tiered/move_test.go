package tiered

import (
	"strings"
	"testing"

	"gregor/test/kit"
)

// The interval is so long that only the stop can save the offset and the schema.
func TestACleanStopSavesTheNewestOffsetsAndSchemas(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	schemas := newRegistry(t)
	moved := startSingle(t, s, schemas.setting(), "remote.log.backup.interval.ms=600000")
	old := moved.newTopic(t, "events", onlyFirst)
	schemas.wantID(t, "int", 1)
	old.commit("billing", 0)
	old.offload()
	old.commit("billing", 30)
	schemas.wantID(t, "long", 2)
	kit.Must(t, moved.broker(1).Stop())

	schemas = newRegistry(t)
	c := startSingle(t, s, schemas.setting())
	c.tiered(t, 0, "restore --execute --force", "Restored 1 topic and the schemas")
	old.in(c, copiedEnd).wantCommitted("billing", 30)
	schemas.wantID(t, "long", 2)
}

func TestARestoreLetsNoUnconfirmedRetentionDeleteSegments(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	old := lost.newTopic(t, "events", onlyFirst)
	old.offload()
	// Without the policy delete, the old cluster does not apply this retention.
	kit.Must(t, old.alter("cleanup.policy=", "retention.ms=1"))
	lost.awaitBackup(t)
	lost.crash()

	c := startSingle(t, s)
	c.tiered(t, 0, "restore --execute --set cleanup.policy=delete", "Topic events gets retention.ms=-1", "--add-config retention.ms=1")
	if got := c.tool(t, "configs", "--describe", "--topic", old.name); !strings.Contains(got, "  retention.ms=-1") {
		t.Errorf("the restored topic has a limited retention:\n%s", got)
	}
	old.in(c, copiedEnd).wantRecordsFrom(0)
}

func TestABackupRestoreSelectsInTheRemoteStoreAsATieredRestoreDoes(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	old := lost.newTopic(t, "events", onlyFirst)
	old.offload()
	lost.newTopic(t, "events-debug", onlyFirst).offload()
	lost.awaitBackup(t)
	lost.crash()

	c := startSingle(t, s)
	c.tool(t, "backup", "restore", "--from", kit.FileURL(s.dir), "--topics", "ev.*", "--exclude", "events-debug", "--execute")
	if got := strings.TrimSpace(c.tool(t, "topics", "--list", "--topic", "ev.*")); got != "events" {
		t.Errorf("the cluster has the topics %q, want only events", got)
	}
	old.in(c, copiedEnd).wantRecordsFrom(0)
}
