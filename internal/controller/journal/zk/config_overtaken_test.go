package zk

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// passwordTools imitate gregor's and Apache Kafka's kafka-configs --zookeeper. Each function sets
// the test user's password, or deletes it if the password is "".
var passwordTools = map[string]func(c changes, key, password string){
	"our tool": func(c changes, key, password string) {
		if password == "" {
			c.byOurTool(nil, key)
		} else {
			c.byOurTool(map[string]string{key: credential(password)})
		}
	},
	"Apache's tool": func(c changes, key, password string) {
		values := c.copied()
		values[key] = credential(password)
		if password == "" {
			delete(values, key)
		}
		c.byApachesTool(values)
	},
}

func (c changes) setByRequest(password string) {
	record, err := zkdata.ParseScramCredential("ann", 2, credential(password))
	c.succeeds(err)
	req := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: "ann", Mechanism: 2}}}
	c.succeeds(<-c.send(req, func() kmsg.Response {
		c.apply(record)
		return nil
	}))
}

// whileLocked calls f while the ACL of znode p denies all reads and writes, even to the controller.
func (c changes) whileLocked(p string, f func()) { c.whileAllowing(p, 0, f) }

func (c changes) whileAllowing(p string, permissions int32, f func()) {
	_, err := c.plain.SetACL(c.path(p), gozk.WorldACL(permissions|gozk.PermAdmin), anyVersion)
	c.succeeds(err)
	c.succeeds(c.engine.leading().s.sync(c.t.Context()))
	f()
	_, err = c.plain.SetACL(c.path(p), openACL, anyVersion)
	c.succeeds(err)
	c.succeeds(c.engine.leading().s.sync(c.t.Context()))
}

// kafka-configs --zookeeper sets a SCRAM password. While its change notification is still pending,
// the same credential is changed again. A new controller then processes the notifications, and the
// later change must win.
//
// In every case the tool finally sets the user's credential for the other SCRAM mechanism. That
// change must always take effect.
func TestLaterChangeWins(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		isNew bool // the credential does not exist when the test starts
		then  func(c changes, byTool func(password string))
		want  string
	}{
		"a deletion":                     {false, func(c changes, _ func(string)) { c.deleteByRequest() }, ""},
		"a deletion of a new credential": {true, func(c changes, _ func(string)) { c.deleteByRequest() }, ""},
		"a deletion beside a locked parent": {false, func(c changes, _ func(string)) {
			c.whileLocked(changesPath, func() {
				c.deleteByRequest()
				c.mirror.sweepStamps(c.engine.leading())
			})
		}, ""},
		"a deletion beside a locked announcement": {false, func(c changes, _ func(string)) {
			c.whileLocked(changePrefix+"0000000000", func() { c.deleteByRequest() })
		}, ""},
		"a refused request": {false, func(c changes, _ func(string)) {
			c.succeeds(<-c.send(deletionsOf("ann"), func() kmsg.Response { return answerForAnn(kerr.DuplicateResource) }))
		}, "waiting"},
		"the tool again, before the answer": {false, func(c changes, byTool func(string)) {
			c.deleteByRequest(func() { byTool("last") })
		}, "last"},
		"a password, which the tool deletes": {true, func(c changes, byTool func(string)) {
			c.setByRequest("requested")
			byTool("")
		}, ""},
		"a password after the tool's deletion": {false, func(c changes, byTool func(string)) {
			c.setByRequest("requested")
			byTool("")
			c.setByRequest("last")
		}, "last"},
	} {
		for toolName, tool := range passwordTools {
			t.Run(toolName+", then "+name, func(t *testing.T) {
				c := newCopiedUser(t)
				if test.isNew {
					c.apply(deletionOf512)
					c.settle()
				}
				c.holdMirror()
				tool(c, sha512Name, "waiting")
				test.then(c, func(password string) { tool(c, sha512Name, password) })
				tool(c, sha256Name, "second")
				c.mirror.sweepStamps(c.engine.leading())
				c.reelect(func(*head) {})
				c.applyAll()
				c.awaitUser("second", test.want)
			})
		}
	}
}

func TestRequestOvertakesWithoutReadingTheUser(t *testing.T) {
	t.Parallel()
	for name, tool := range passwordTools {
		t.Run(name, func(t *testing.T) {
			c := newCopiedUser(t)
			c.holdMirror()
			tool(c, sha512Name, "waiting")
			c.whileLocked(annsPath, func() { c.deleteByRequest() })
			c.applyAll()
			c.awaitUser("first", "")
		})
	}
}

func TestRequestOvertakesRightAfterAnUpgrade(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	passwordTools["Apache's tool"](c, sha512Name, "waiting")
	c.reelect(func(h *head) { h.BaselinesSince = 0 })
	c.deleteByRequest()
	passwordTools["Apache's tool"](c, sha256Name, "second")
	c.applyAll()
	c.awaitUser("second", "")
}

func TestOvertakingOutlastsAnOlderLeader(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	passwordTools["Apache's tool"](c, sha512Name, "waiting")
	c.deleteByRequest()
	c.reelect(func(h *head) { h.BaselinesSince = 0 })
	c.applyAll()
	c.awaitUser("first", "")
}

func TestFreedAnnouncementUndoesNoLaterOne(t *testing.T) {
	t.Parallel()
	for name, tool := range passwordTools {
		for _, isNew := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", new credential: ", isNew), func(t *testing.T) {
				c := newCopiedUser(t)
				if isNew {
					c.apply(deletionOf512)
					c.settle()
				}
				c.holdMirror()
				c.byOurTool(map[string]string{sha512Name: credential("waiting")})
				tool(c, sha512Name, "")
				c.whileLocked(changePrefix+"0000000000", c.applyAll)
				c.applyAll()
				c.awaitUser("first", "")
			})
		}
	}
}

func TestReadOnlyParentLosesNoChange(t *testing.T) {
	t.Parallel()
	for name, tool := range passwordTools {
		t.Run(name, func(t *testing.T) {
			c := newCopiedUser(t)
			c.holdMirror()
			tool(c, sha512Name, "")
			c.whileAllowing(changesPath, gozk.PermRead, func() {
				c.mirror.step()
				time.Sleep(announcementWait)
				c.mirror.step()
			})
			c.applyAll()
			c.awaitUser("first", "")
		})
	}
}

// To detect changes by tools, the controller reads a user's znode and then a stored summary of its
// last known values (the baseline). Between the two reads, a tool sets a credential and a client's
// request deletes it, which updates the baseline. The controller must not overwrite that newer
// baseline.
func TestComparisonKeepsANewerBaseline(t *testing.T) {
	t.Parallel()
	for _, isNew := range []bool{false, true} {
		t.Run(fmt.Sprint("new user: ", isNew), func(t *testing.T) {
			c := newCopiedUser(t)
			if isNew {
				c.apply(deletionOf512, &metadata.RemoveUserScramCredentialRecord{Name: "ann", Mechanism: 1})
				c.settle()
			}
			c.holdMirror()
			w := c.mirror.newWrite(c.engine.leading(), ownedRoot{})
			found := map[string][]byte{}
			_, err := w.read([]string{annsPath}, found)
			c.succeeds(err)
			c.succeeds(w.s.ensure(t.Context(), annsPath, nil))
			passwordTools["Apache's tool"](c, sha512Name, "waiting")
			c.deleteByRequest()
			c.succeeds(w.compareEntities(subtrees{annsPath: true}, nil, found, maps.Clone(found)))
			c.succeeds(w.send([]mirrorOp{w.baselines[annsPath]}))
			passwordTools["Apache's tool"](c, sha256Name, "second")
			c.applyAll()
			c.awaitUser("second", "")
		})
	}
}

func TestRunningPassSeesTheMarkerOfARequest(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	tool := passwordTools["Apache's tool"]
	tool(c, sha512Name, "waiting")
	c.whileLocked(annsPath, func() { c.deleteByRequest() })
	tool(c, sha256Name, "second")
	open, err := c.mirror.readRequests(c.engine.leading(), []string{changePrefix + "0000000000"})
	c.succeeds(err)
	c.succeeds(c.mirror.applyChange(open[0], &waitingChanges{}))
	if c.image.ScramCredential(2, "ann") != nil {
		t.Error("the credential is back")
	}
}

// A tool changes a user's znode, but the controller does not notice: its watch is lost, and its
// next poll is an hour away. When the controller copies another change from the metadata to that
// znode, it must not erase the tool's change.
func TestCopyErasesNoUnseenChange(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	c.mirror.changes = make(chan gozk.Event)
	c.mirror.nextPoll = time.After(time.Hour)
	passwordTools["Apache's tool"](c, sha256Name, "")
	c.whileLocked(changesPath, func() {
		c.setByRequest("requested")
		c.mirror.step()
		time.Sleep(announcementWait)
		c.mirror.step()
	})
	c.applyAll()
	c.awaitUser("", "requested")
}

// A tool's changes to a broker's znode are still pending when a client sends the non-incremental
// AlterConfigs. That request replaces all settings, so it overrides the tool for every setting that
// the client could see. A new setting from the tool must still take effect.
func TestOldClientOvertakesOnlyWhatItHasSeen(t *testing.T) {
	c := newCopiedUser(t)
	const p = brokerConfigsPath + "/1"
	set := func(key string, value *string) {
		c.apply(&metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), ResourceName: "1", Name: key, Value: value})
	}
	waiting := map[string]string{"new": "tool"}
	for _, key := range []string{"same", "changed", "deleted", "deleted at the first attempt"} {
		set(key, new("old"))
		waiting[key] = "tool"
	}
	c.settle()
	c.holdMirror()
	f := c.engine.leading()
	_, _, err := f.s.announce(t.Context(), configChange{Entity: "brokers/1", Set: waiting},
		func(_, _ map[string]string) error { return nil })
	c.succeeds(err)
	set("deleted at the first attempt", nil)
	sent := []kmsg.AlterConfigsRequestResourceConfig{{Name: "same", Value: new("old")}, {Name: "changed", Value: new("client")}}
	req := &kmsg.AlterConfigsRequest{
		Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", Configs: sent}},
	}
	c.succeeds(<-c.send(req, func() kmsg.Response {
		set("changed", new("client"))
		set("deleted", nil)
		return nil
	}))
	c.applyAll()
	if got := settingsOf(c.mirror.currentImage(), p); !maps.Equal(got,
		map[string]string{"new": "tool", "same": "old", "changed": "client"}) {
		t.Errorf("the broker has %v", got)
	}

	c.awaitAnnouncements(0)
	c.holdMirror()
	c.succeeds(f.s.sync(t.Context()))
	c.mirror.sweepStamps(f)
	if stamps, err := f.s.list(t.Context(), overtakenPath); err != nil || len(stamps) > 0 {
		t.Errorf("the stamps %v are left (error: %v)", stamps, err)
	}
}

// The controller has read a tool's password change from ZooKeeper, but has not yet written it to
// the metadata log. Then a client's request deletes that credential. The deletion must be applied
// second, and so must win.
func TestRequestFollowsAChangeOnItsWayToTheLog(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	c.byOurTool(map[string]string{sha512Name: credential("waiting")})
	answered := make(chan struct{})
	write := c.mirror.store.Write
	c.mirror.store.Write = func(ctx context.Context, records func(*metadata.Image) []metadata.Record) error {
		c.mirror.store.Write = write
		go func() {
			defer close(answered)
			c.deleteByRequest()
		}()
		time.Sleep(5 * passWait)
		return write(ctx, records)
	}
	c.succeeds(c.engine.leading().s.sync(t.Context()))
	c.succeeds(c.mirror.applyChanges(c.engine.leading()))
	<-answered
	c.applyAll()
	c.awaitUser("first", "")
}

// A tool writes a password to a user's znode, and then a client's request deletes that credential.
// While the request runs, the controller resets the znode to the old password from the metadata.
//
// The controller must remember the old password, not the tool's, as the znode's last known value.
// Otherwise it would mistake its own write for a tool's change, and undo the deletion.
func TestCorrectionDuringARequestKeepsItsBaseline(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	passwordTools["Apache's tool"](c, sha512Name, "waiting")
	outdated := c.image
	c.deleteByRequest(func() {
		c.mirror.entities.appliedUntil = time.Now().Add(time.Hour)
		c.succeeds(c.mirror.newWrite(c.engine.leading(), ownedRoot{}).copyConfigs(nil, outdated, nil))
	})
	if c.copied()[sha512Name] != credential("old") {
		t.Fatal("the znode was not corrected")
	}
	c.applyAll()
	c.awaitUser("first", "")
}

func TestRequestIsRepeatedIfItsOvertakingIsNotRecorded(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	c.byOurTool(map[string]string{sha512Name: credential("waiting")})
	err := <-c.send(deletionsOf("ann"), func() kmsg.Response {
		c.apply(deletionOf512)
		c.reelect(func(*head) {})
		return nil
	})
	if err != kerr.NotController {
		t.Fatalf("got the error %v", err)
	}
	c.deleteByRequest()
	c.applyAll()
	c.awaitUser("first", "")
}
