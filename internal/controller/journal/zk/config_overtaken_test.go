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

// passwordTools set a password of the user, or delete it if the password is "".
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

// whileLocked keeps the controller from reading a znode during a call.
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

// TestLaterChangeWins: a tool's password waits while more happens, and another controller applies
// the announcements. The same tool changes the other credential at the end, which always counts.
func TestLaterChangeWins(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		isNew bool // the metadata has no such credential at first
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

// TestComparisonKeepsANewerBaseline: a tool and a request come after the mirror has read the znode,
// and before it reads the baseline.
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

// TestCopyErasesNoUnseenChange: ZooKeeper has dropped the watch, and the next poll is far away.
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

// TestOldClientOvertakesOnlyWhatItHasSeen: such a client sends back all settings that the metadata
// has.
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

// TestRequestFollowsAChangeOnItsWayToTheLog: the mirror has read the announcement before the
// request came.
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

// TestCorrectionDuringARequestKeepsItsBaseline: a baseline with the overtaken value would make the
// corrected one look new.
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
