package upgrade

import (
	"testing"

	"gregor/test/kit"
)

// TestBackupOfAReleaseIsRestored restores what gregor backup of the release has stored. Then the
// current version adds a generation to that store, and the release must be able to restore it.
func TestBackupOfAReleaseIsRestored(t *testing.T) {
	fromSomeReleases(t, isLatest, func(t *testing.T, old release) {
		url := kit.FileURL(t.TempDir())
		source := startSource(t, old)
		source.oldTool("backup create", "--to "+url)
		kit.MustTool(t, "backup", "verify", "--from", url)
		target := startNode(t, release{binary: kit.Binary(t)})
		kit.MustTool(t, "backup", append([]string{"restore"}, target.command("--execute --from "+url)...)...)
		target.checkMirrored(10)

		source.replace(source.nodes[0], kit.Binary(t))
		source.writeMirrored(10, 15)
		kit.MustTool(t, "backup", append([]string{"create"}, source.command("--to "+url)...)...)
		target = startNode(t, old)
		target.oldTool("backup restore", "--execute --from "+url)
		target.checkMirrored(15)
	})
}

// TestTrashOfAReleaseIsRestored restores a topic that the release has deleted, and the other way
// round.
func TestTrashOfAReleaseIsRestored(t *testing.T) {
	fromSomeReleases(t, isLatest, func(t *testing.T, old release) {
		s := startSource(t, old, "deleted.topic.retention.ms=3600000")
		for _, binary := range []string{kit.Binary(t), old.binary} {
			s.tool("topics", "--delete --topic "+mirroredTopic)
			s.replace(s.nodes[0], binary)
			kit.Must(t, run("", binary, append([]string{"trash", "restore", mirroredTopic}, s.command("--execute")...)...))
			s.checkMirrored(10)
		}
	})
}
