package zk

import (
	"bytes"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

// awaitCorrection waits until the controller has rewritten the user znodes to match the metadata.
// To trigger and detect that, it creates an invalid znode for the user bob, and waits for its
// deletion.
func (c changes) awaitCorrection() {
	bob := c.path(usersPath + "/bob")
	_, err := c.plain.Create(bob, zkdata.ConfigJSON(map[string]string{sha256Name: "invalid"}), 0, openACL)
	c.succeeds(err)
	c.announce("users/bob")
	// A change notification for a topic makes the controller compare all znodes with the metadata.
	c.announce("topics/t")
	kit.Until(c.t, "the copy is corrected", func() bool {
		there, _, err := c.plain.Exists(bob)
		return !there && err == nil
	})
}

func TestAnnouncementAfterACorrectionCounts(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]map[string]string{"a new password": {sha256Name: credential("second")}, "a deleted user": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newChanges(t)
			c.applyAll()
			c.settle()
			c.writeUnannounced(want)
			c.awaitCorrection()
			c.awaitCorrection()
			c.announce("users/ann")
			c.awaitAnnouncements(0)
			if got := settingsOf(c.mirror.currentImage(), annsPath); !maps.Equal(got, want) {
				t.Errorf("the user has %v, want %v", got, want)
			}
		})
	}
}

// A new controller finds a credential in a user's znode without a change notification. It must
// overwrite the znode instead of importing the credential, which may be forged or left over from an
// older release.
func TestNewControllerCorrectsUnannouncedData(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	c.writeUnannounced(map[string]string{sha256Name: credential("outdated")})
	c.applyAll()
	c.settle()
	c.announce("users/ann")
	c.awaitLogged("has no effect")
	c.awaitPassword("first")
}

func TestWaitForAnAnnouncementIsLimited(t *testing.T) {
	for urgent, want := range map[bool]time.Duration{false: lateAnnouncementWait, true: announcementWait} {
		synctest.Test(t, func(t *testing.T) {
			u := unannounced{}
			start := time.Now()
			u.spares(annsPath, unexpectedData{since: start, urgent: urgent}, start)
			end := <-u.nextDeadline()
			if end.Sub(start) != want || !u.overdue(end)[annsPath] {
				t.Errorf("after %v, the overdue znodes are %v", end.Sub(start), u.overdue(end))
			}
			if !u.spares(annsPath, unexpectedData{since: end}, start) {
				t.Error("the znode is corrected before the announcements have been read again")
			}
			if !maps.Clone(u).spares(annsPath, unexpectedData{prints: fingerprints{}, since: end}, end) {
				t.Error("new data is not spared")
			}
			if u.spares(annsPath, unexpectedData{since: end}, end) {
				t.Error("the wait begins anew")
			}
		})
	}
}

func TestUsersAreCopiedAgainWithTheirParent(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	c.applyAll()
	c.settle()
	deleteTree(c.plain, c.path(usersPath))
	_, err := c.plain.Create(c.path(usersPath), nil, 0, openACL)
	c.succeeds(err)
	c.awaitUser("first", "")
}

// A user's znode is deleted while the controller reads all user znodes to compare them with the
// metadata. The controller must still read the others. A skipped znode could keep a credential that
// was deleted from the metadata.
func TestComparisonGoesOnAfterADeletedZnode(t *testing.T) {
	d := newDesk(t)
	d.mirror.Close()
	const users = 10 * mirrorReaders
	for i := range users {
		d.order(fmt.Sprint(annsPath, i), "", gozk.PermAll)
	}
	w := &mirrorWrite{s: d.orders.f.s, ctx: t.Context(), versions: map[string]int32{}}
	d.link.once(deliver, func(frame []byte) bool {
		_, rest, isUser := bytes.Cut(frame, []byte(annsPath))
		// Drop the request's last byte, the watch flag, to get the rest of the path.
		return isUser && d.plain.Delete(d.path(annsPath)+string(rest[:len(rest)-1]), anyVersion) == nil
	})
	found := map[string][]byte{}
	d.succeeds(w.gather(usersPath, found, nil))
	if len(found) < users-1 {
		t.Errorf("found %d users, want %d", len(found), users-1)
	}
}
