package tiered

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/tiered/owner"
	"gregor/test/kit"
)

// TestClaim configures a cluster with a remote store prefix that another cluster owns. It must
// upload nothing until `gregor tiered claim` transfers the ownership. Even then, it must not delete
// the former owner's objects.
func TestClaim(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	former := startSingle(t, s)
	old := former.newTopic(t, "old", onlyFirst)
	old.offload()
	objects := s.keys(t, old.name)

	c := startSingle(t, s)
	p := c.newTopic(t, "new", onlyFirst)
	p.fill(someSegments)
	c.tiered(t, 1, "claim --execute", "still runs")
	if keys := s.keys(t, p.name); len(keys) > 0 {
		t.Errorf("a cluster that is not the owner has copied %q", keys)
	}
	c.tiered(t, 0, "claim --execute --force", "now owns the prefix")
	_, err := old.admin.DeleteTopic(kit.Context(t), old.name)
	kit.Must(t, err)
	p.awaitOffloaded()
	c.tiered(t, 0, "check --delete-orphans --execute --older-than 0s", "Orphans: 4.")
	if keys := s.keys(t, old.name); !slices.Equal(keys, objects) {
		t.Errorf("the objects of the former owner are %q, want %q", keys, objects)
	}
}

// A cluster restores a topic read-only as a recovery drill. The original cluster then writes more
// segments, and is really lost. The outdated topic from the drill must not count as restored: the
// user has to delete it and restore it again.
func TestRestoreAfterADrill(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	old := lost.newTopic(t, "events", onlyFirst)
	old.offload()
	c := startSingle(t, s)
	c.tiered(t, 0, "restore --execute --read-only", "Restored 1 topic")
	old.offload()
	lost.newTopic(t, "later", onlyFirst)
	lost.awaitBackup(t)
	lost.crash()

	c.tiered(t, 0, "restore --read-only", "newer segments of topic events")
	c.tiered(t, 1, "restore --execute --topic later", "newer segments of topic events", "Nothing was restored")
	c.tiered(t, 1, "claim --execute --own-topics", "newer segments of topic events")
	c.tiered(t, 0, "claim --own-topics --give-up-segments", "Nothing was changed")
	c.tool(t, "topics", "--delete", "--topic", old.name)
	c.tiered(t, 0, "restore --execute", "Restored 2 topics")
	old.in(c, 2*copiedEnd).wantRecordsFrom(0)
}

// A cluster restores a topic read-only as a recovery drill, and then deletes records from it. That
// is harmless only while the cluster does not own the remote store's prefix. So an attempt to take
// ownership must be refused.
func TestDeletionsOfADrillNeverReachTheStore(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	old := lost.newTopic(t, "events", onlyFirst)
	old.offload()
	lost.awaitBackup(t)
	lost.crash()
	c := startSingle(t, s, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true")
	c.tiered(t, 0, "restore --execute --read-only", "Restored 1 topic")
	var all kadm.Offsets
	all.AddOffset(old.name, 0, copiedEnd, -1)
	drilled := old.in(c, copiedEnd)
	kit.Eventually(t, func() error {
		deleted, err := drilled.admin.DeleteRecords(kit.Context(t), all)
		return errors.Join(err, deleted.Error())
	})

	for _, takeover := range []string{"restore --execute --force", "claim", "claim --execute --force"} {
		c.tiered(t, 1, takeover, "has topic events of the store", "gregor topics --delete", "loses all records that were produced")
	}
	onlyForAnother := []string{"--allow-principal", "User:app", "--operation", "Read", "--topic", old.name}
	c.tool(t, "acls", append(onlyForAnother, "--add")...)
	c.tiered(t, 1, "claim --execute --force", "Describe on topic events")
	c.tool(t, "acls", append(onlyForAnother, "--remove", "--force")...)

	c.tool(t, "topics", "--delete", "--topic", old.name)
	c.tiered(t, 0, "restore --execute", "Restored 1 topic")
	old.in(c, copiedEnd).wantRecordsFrom(0)
}

// A cluster restores a topic read-only from the remote store, as in a recovery drill, and then
// deletes the topic. It must not be allowed to take ownership of the store afterwards, because it
// would then delete the topic's segments. The store in this test has no recorded owner, as if
// Apache Kafka had written it.
func TestRecordedDeletionOfADrillsTopicPreventsATakeover(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	old := lost.newTopic(t, "events", onlyFirst)
	old.offload()
	lost.crash()
	kit.Must(t, os.RemoveAll(filepath.Join(s.dir, owner.Folder)))
	c := startSingle(t, s)
	c.tiered(t, 0, "restore --execute --read-only", "Restored 1 topic")

	// Damage owner.json, so that the broker cannot tell whether its cluster owns the remote store.
	// Then delete the topic, and wait until the broker has recorded the deletion.
	kit.Must(t, c.broker(1).Stop())
	claim := putObject(t, filepath.Join(s.dir, owner.ClaimName), 0)
	c.broker(1).Restart(t)
	c.tool(t, "topics", "--delete", "--topic", old.name)
	kit.Eventually(t, func() error {
		plan := kit.Tool(kit.Context(t), t, "", "tiered", "restore", "--bootstrap-server", c.seed())
		if !strings.Contains(plan.Stdout, "has deleted topic events") {
			return fmt.Errorf("the deletion is not recorded: %+v", plan)
		}
		return nil
	})
	kit.Must(t, os.Remove(claim))

	c.tiered(t, 1, "restore --execute", "has deleted topic events")
	c.tiered(t, 1, "claim --execute --own-topics", "has deleted topic events")
}

// The object that names the remote store's owning cluster is damaged. The store then cannot show
// whether the cluster wrote its topics itself or only restored them for a recovery drill. So the
// user must pass --own-topics to claim the store again.
func TestOwnerReplacesItsDamagedClaim(t *testing.T) {
	onlyOurs(t)
	c := startSingle(t, store{dir: t.TempDir()})
	p := c.newTopic(t, "events", onlyFirst)
	p.offload()
	// Stop the broker first. It regularly rewrites the ownership object, which would undo the
	// damage.
	kit.Must(t, c.broker(1).Stop())
	putObject(t, filepath.Join(c.store.dir, owner.ClaimName), 0)
	c.broker(1).Restart(t)

	c.tiered(t, 1, "claim --execute", "is damaged", "--own-topics")
	c.tiered(t, 0, "claim --execute --own-topics", "now owns the prefix")
	p.offload()
	p.wantRecordsFrom(0)
}
