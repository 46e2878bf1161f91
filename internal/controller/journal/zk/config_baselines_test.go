package zk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

var deletionOf512 = &metadata.RemoveUserScramCredentialRecord{Name: "ann", Mechanism: 2}

// newCopiedUser returns a fixture whose user has a SCRAM-SHA-512 credential in addition to the
// usual one. The controller has copied the credentials to the user's znode, and has recorded the
// copied values under /gregor/baselines.
func newCopiedUser(t *testing.T) changes {
	t.Parallel()
	c := newChanges(t)
	c.inLog(2, "old")
	c.applyAll()
	c.settle()
	return c
}

// copied returns the settings in the test user's znode, or nil if the znode does not exist.
func (c changes) copied() map[string]string {
	c.sync()
	data, _, err := c.plain.Get(c.path(annsPath))
	if errors.Is(err, gozk.ErrNoNode) {
		return nil
	}
	c.succeeds(err)
	values, err := zkdata.ParseConfig(data)
	c.succeeds(err)
	return values
}

// awaitUser waits until the controller has processed all config change notifications. Then it
// checks that the user has the given SCRAM passwords, both in the metadata and in the znode. An
// empty password means no credential.
func (c changes) awaitUser(sha256, sha512 string) {
	c.t.Helper()
	want := map[string]string{sha256Name: credential(sha256), sha512Name: credential(sha512)}
	maps.DeleteFunc(want, func(_, value string) bool { return value == credential("") })
	c.awaitAnnouncements(0)
	if got := settingsOf(c.mirror.currentImage(), annsPath); !maps.Equal(got, want) {
		c.t.Fatalf("the user has %v, want %v", got, want)
	}
	kit.Until(c.t, "the copy is correct", func() bool { return maps.Equal(c.copied(), want) })
}

// The controller changes a credential in the metadata log, and crashes before it updates the user's
// znode. Apache Kafka's tool then edits the stale znode. That must not undo the change.
func TestOutdatedCopyUndoesNothing(t *testing.T) {
	t.Parallel()
	renewal, _ := zkdata.ParseScramCredential("ann", 2, credential("new"))
	for name, test := range map[string]struct {
		copied, notCopied metadata.Record
		want              string
	}{
		"a deletion":       {notCopied: deletionOf512},
		"a new password":   {notCopied: renewal, want: "new"},
		"a new credential": {copied: deletionOf512, notCopied: renewal, want: "new"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCopiedUser(t)
			if test.copied != nil {
				c.apply(test.copied)
				c.settle()
			}
			c.mirror.Close()
			c.apply(test.notCopied)
			c.reelect(func(*head) {})
			values := c.copied()
			values[sha256Name] = credential("second")
			c.byApachesTool(values)
			c.applyAll()
			c.awaitUser("second", test.want)
			c.awaitLogged("settings=" + sha512Name)
		})
	}
}

// reelect edits the znode that holds the head of the metadata log, forces a new controller
// election, and waits until this node has won it.
func (c changes) reelect(change func(*head)) {
	before := c.engine.leading()
	n, err := before.s.get(c.t.Context(), headPath)
	c.succeeds(err)
	h, err := parseHead(n.data)
	c.succeeds(err)
	change(&h)
	c.succeeds(before.write(c.t.Context(), before.s.set(headPath, h.encode(), anyVersion), before.s.delete(controllerPath, anyVersion)))
	kit.Until(c.t, "the node leads again", func() bool {
		f := c.engine.leading()
		return f != nil && f != before
	})
}

// A controller of an older release copies a credential to a user's znode, without recording the
// value under /gregor/baselines. The next controller must rebuild those records. Otherwise it would
// not notice when Apache Kafka's tool deletes the credential from the znode.
func TestBaselinesAreRenewedAfterAnOlderRelease(t *testing.T) {
	c := newCopiedUser(t)
	c.apply(deletionOf512)
	c.settle()
	c.mirror.Close()
	c.reelect(func(h *head) { h.BaselinesSince = 0 })
	c.mirror = NewMirror(c.engine, ConfigStore{})
	c.inLog(2, "new")
	c.mirror.Close()
	c.byApachesTool(map[string]string{sha256Name: credential("first")})
	c.applyAll()
	c.awaitUser("first", "")
}

// rebuildLog replaces the metadata log of a stopped cluster with a rebuilt one. Then it starts node
// 2 and waits until that node leads.
func (c changes) rebuildLog() {
	r, err := OpenRebuilder(c.t.Context(), c.options(newLink()))
	c.succeeds(err)
	defer r.Close()
	stored, err := r.Read(c.t.Context(), func(journal.Snapshot) error { return nil }, func(journal.Batch) {})
	c.succeeds(err)
	c.succeeds(r.Replace(c.t.Context(), stored, Rebuilt{
		ClusterID: "recovered", Snapshot: journal.Snapshot{LastOffset: 1000, Epoch: 50, Values: values("state")},
	}))
	c.member = c.leader(c.join(2))
}

func TestCopyWithoutTopicsCountsAfterARecovery(t *testing.T) {
	c := newCopiedUser(t)
	c.mirror.Close()
	s := c.engine.leading().s
	c.succeeds(s.ensure(t.Context(), clusterIDPath, nil))
	c.succeeds(c.engine.leading().put(t.Context(), clusterIDPath, zkdata.ClusterIDJSON("recovered")))
	c.close()
	deleteTree(c.plain, c.path(headPath))
	c.rebuildLog()
	c.byApachesTool(map[string]string{sha256Name: credential("first")})
	c.applyAll()
	c.awaitUser("first", "")
}

func TestEmptyCopyAfterARecoveryDeletesNothing(t *testing.T) {
	c := newCopiedUser(t)
	c.mirror.Close()
	c.close()
	for _, p := range []string{ownPath, configsPath} {
		deleteTree(c.plain, c.path(p))
	}
	c.rebuildLog()
	for _, p := range []string{annsPath, changesPath} {
		c.succeeds(c.engine.leading().s.ensure(t.Context(), p, nil))
	}
	c.byApachesTool(map[string]string{sha256Name: credential("second")})
	c.applyAll()
	c.awaitUser("second", "old")
}

// A tool writes a credential to a user's znode. The controller applies it, but does not get to copy
// its metadata to ZooKeeper, as in a crash. The credential is then deleted. A tool that writes back
// the stale znode must not restore it.
func TestAnnouncedValuesAreNoLongerNew(t *testing.T) {
	t.Parallel()
	values := map[string]string{sha256Name: credential("first"), sha512Name: credential("deleted")}
	for name, announce := range map[string]func(c changes){
		"our tool":      func(c changes) { c.byOurTool(values) },
		"Apache's tool": func(c changes) { c.byApachesTool(values) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCopiedUser(t)
			c.holdMirror()
			announce(c)
			f := c.engine.leading()
			c.succeeds(f.s.sync(t.Context()))
			c.succeeds(c.mirror.applyChanges(f))
			c.apply(deletionOf512)
			c.byApachesTool(map[string]string{sha256Name: credential("second"), sha512Name: credential("deleted")})
			c.applyAll()
			c.awaitUser("second", "")
		})
	}
}

// The controller remembers under /gregor/baselines which znode values it has seen. Here a SCRAM
// credential has reached the metadata log, but not yet that record. Deleting the credential must
// still work.
func TestDeletionFollowsAnUnfinishedChange(t *testing.T) {
	t.Parallel()
	added := map[string]string{sha256Name: credential("first"), sha512Name: credential("new")}
	for name, history := range map[string]func(c changes){
		"the controller ends right after its write to the log": func(c changes) {
			c.byApachesTool(added)
			c.mirror.store.Write = func(_ context.Context, records func(*metadata.Image) []metadata.Record) error {
				c.apply(records(c.image)...)
				return errEnded
			}
			c.succeeds(c.engine.leading().s.sync(c.t.Context()))
			c.mirror.step()
			c.awaitLogged(errEnded.Error())
		},
		"our tool replaces a credential that was not copied": func(c changes) {
			notCopied, _ := zkdata.ParseScramCredential("ann", 2, credential("old"))
			c.apply(notCopied)
			c.byOurTool(added)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCopiedUser(t)
			c.apply(deletionOf512)
			c.settle()
			c.holdMirror()
			history(c)
			c.byApachesTool(map[string]string{sha256Name: credential("first")})
			c.applyAll()
			c.awaitUser("first", "")
		})
	}
}

func TestOurToolHidesNoUnannouncedChange(t *testing.T) {
	c := newCopiedUser(t)
	c.writeUnannounced(map[string]string{sha256Name: credential("first")})
	c.byOurTool(map[string]string{sha256Name: credential("second")})
	c.awaitCorrection()
	c.announce("users/ann")
	c.awaitUser("second", "")
}

// Apache Kafka's tool deletes one of a user's credentials. The controller lists the change
// notifications. Before it reads the user's znode, gregor's tool changes another credential there.
// Both changes must take effect.
func TestOurToolHidesNoWaitingChange(t *testing.T) {
	c := newCopiedUser(t)
	c.mirror.Close()
	c.byApachesTool(map[string]string{sha256Name: credential("first")})
	c.before(annsPath, func() { c.byOurTool(map[string]string{sha256Name: credential("second")}) })
	c.applyAll()
	c.awaitUser("second", "")
}

func TestOutdatedSettingIsNamed(t *testing.T) {
	r := newProtectedRoot(t)
	const p = brokerConfigsPath + "/1"
	r.apply(&metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), ResourceName: "1", Name: "deleted", Value: new("1")})
	r.settle()
	r.mirror.Close()
	r.apply(&metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), ResourceName: "1", Name: "deleted"})
	r.succeeds(r.owner.multi(t.Context(), ops{
		r.owner.set(p, zkdata.ConfigJSON(map[string]string{"deleted": "1", "new": "2"}), anyVersion),
	}))
	r.order(changePrefix+"0", `{"version":2,"entity_path":"brokers/1"}`, gozk.PermAll)
	r.changes().applyAll()
	if got := settingsOf(r.mirror.currentImage(), p); !maps.Equal(got, map[string]string{"new": "2"}) {
		t.Errorf("the broker has %v", got)
	}
	r.awaitLogged("settings=deleted")
}

// Apache Kafka's tool reads a user's znode, edits it, and writes it back. In between, a credential
// is deleted. The tool's write must not bring that credential back. But if the write changes
// nothing else, the credential was added on purpose, and must be accepted.
func TestToolDoesNotRestoreADeletedCredential(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ sha256, want512 string }{
		"it does not return with another change": {"second", ""},
		"it can be restored on purpose":          {"first", "old"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCopiedUser(t)
			c.apply(deletionOf512)
			c.settle()
			c.byApachesTool(map[string]string{sha256Name: credential(test.sha256), sha512Name: credential("old")})
			c.awaitUser(test.sha256, test.want512)
		})
	}
}

// The controller copies its metadata to ZooKeeper. While it reads a user's config znode, a tool
// posts another config change notification. The controller must still finish copying, and must
// apply the tool's change afterwards.
func TestStreamOfAnnouncementsHoldsUpNoCopy(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(2, "deleted")
	r.mirror.Close()
	r.apply(deletionOf512, &metadata.TopicRecord{Name: "u", TopicID: metadata.UUID{2}})
	r.before(annsPath, func() { r.byApachesToolAsOwner("bob", "other") })
	r.mirror.ctx = t.Context()
	r.mirror.rewrite()
	r.mirror.step()
	if r.exists(annsPath) || r.exists(baselinePath(annsPath)) || !r.exists(topicConfigPath("u")) {
		t.Error("the copy is outdated")
	}
	r.changes().applyAll()
	r.awaitOnlyPassword("bob", "other")
}

func TestAnnouncementReadsNoOtherUser(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.stuckOrder(changePrefix+"stuck", "")
	r.changes().applyAll()
	r.changes().inLog(1, "first")
	r.before(annsPath, func() { t.Error("the controller compares all users") })
	for i := range 3 {
		r.byApachesToolAsOwner("bob", fmt.Sprint(i))
		r.awaitOnlyPassword("bob", fmt.Sprint(i))
	}
}

func TestBaselinesAreWrittenBesideALockedRoot(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(1, "first")
	r.mirror.Close()
	r.succeeds(r.orders.f.deleteWithChildren(t.Context(), baselinesPath))
	r.lock(configsPath, gozk.PermWrite)
	r.replaceMirror(promptBroker)
	r.awaitLogged(errRootLocked.Error())
	if !r.exists(baselinePath(annsPath)) {
		t.Error("the user has no baseline")
	}
}

func TestMarkerOutlastsTheCorrection(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.order(annsPath, plantedUser[annsPath], gozk.PermAll)
	r.succeeds(r.owner.distrust(t.Context(), annsPath))
	r.succeeds(r.writeByHand().copyConfigs(nil, r.image, nil))
	if r.exists(annsPath) || !r.exists(markerPath(annsPath)) {
		t.Error("want a corrected znode that is still distrusted")
	}
}
