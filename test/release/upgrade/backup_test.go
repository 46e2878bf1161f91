package upgrade

import (
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestBackupOfAReleaseIsRestored saves a node of an old release, and restores it into an upgraded
// one. After a rollback the old release must serve the restored topic.
func TestBackupOfAReleaseIsRestored(t *testing.T) {
	fromReleases(t, func(t *testing.T, old release) {
		current, url := kit.Binary(t), kit.FileURL(t.TempDir())
		source, target := startSource(t, old.binary), startNode(t, old)
		kit.MustTool(t, "backup", append([]string{"create"}, source.command("--to "+url)...)...)
		restore := func() []string { return append([]string{"restore"}, target.command("--execute --from "+url)...) }
		if r := kit.Tool(kit.Context(t), t, "", "backup", restore()...); r.Code != 1 || !strings.Contains(r.Stderr, "release") {
			t.Fatalf("the old release must be refused as a target: %+v", r)
		}
		target.replace(target.nodes[0], current)
		kit.MustTool(t, "backup", restore()...)
		target.checkMirrored(10)

		target.replace(target.nodes[0], old.binary)
		target.writeMirrored(10, 15)
		target.replace(target.nodes[0], current)
		target.writeMirrored(15, 20)
		target.checkMirrored(20)
	})
}
