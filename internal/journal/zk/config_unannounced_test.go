package zk

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

// TestCorrectionWaitsForAnAnnouncement: the mirror compares the copy between the two writes of Apache Kafka's tool.
func TestCorrectionWaitsForAnAnnouncement(t *testing.T) {
	type znodes = map[string][]byte
	old, changed := configJSON(map[string]string{"a": "1"}), configJSON(map[string]string{"a": "2"})
	for name, test := range map[string]struct {
		found, want, announced znodes
		late                   bool
		err                    error
	}{
		"a new user":              {found: znodes{annsPath: changed}, err: errChangesWaiting},
		"a changed user":          {found: znodes{annsPath: changed}, want: znodes{annsPath: old}, announced: znodes{annsPath: old}, err: errChangesWaiting},
		"a deleted user":          {want: znodes{annsPath: old}, err: errChangesWaiting},
		"a broker":                {found: znodes{brokerConfigsPath + "/1": changed}, err: errChangesWaiting},
		"a topic":                 {found: znodes{configsPath + "/topics/t": changed}},
		"no difference":           {found: znodes{annsPath: old}, want: znodes{annsPath: old}},
		"a refused change":        {found: znodes{annsPath: changed}, announced: znodes{annsPath: changed}},
		"no announcement in time": {found: znodes{annsPath: changed}, late: true},
	} {
		t.Run(name, func(t *testing.T) {
			kit.Bubble(t, func(t *testing.T) {
				watch := make(chan gozk.Event, 1)
				if !test.late {
					defer time.AfterFunc(announcementWait/2, func() { watch <- gozk.Event{} }).Stop()
				}
				m := &Mirror{ctx: t.Context(), changes: watch, unannounced: unannounced{sighted: map[string]sighting{}}}
				for p, data := range test.announced {
					m.unannounced.sighted[p] = sighting{data: data}
				}
				differing := differingEntities(test.found, test.want)
				if err := m.checkNoChanges(differing, test.found); !errors.Is(err, test.err) {
					t.Errorf("got %v, want %v", err, test.err)
				}
				if left := m.unannounced.timeToSpare(differing, test.found); left > announcementWait/2 {
					t.Errorf("the wait begins anew: %v is left", left)
				}
			})
		})
	}
}

// awaitCorrection announces a change of another user that is refused, and waits until the mirror has corrected the copy.
func (c changes) awaitCorrection() {
	bob := c.path(usersPath + "/bob")
	_, err := c.plain.Create(bob, configJSON(map[string]string{sha256Name: "invalid"}), 0, openACL)
	c.succeeds(err)
	c.announce("users/bob")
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

// TestNewControllerCorrectsUnannouncedData: the data may be a credential that the last controller had no time to remove from the copy.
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

func TestSparingEnds(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		var u unannounced
		isSpared := func(data []byte) bool {
			want := map[string][]byte{}
			u.spare([]string{annsPath}, map[string][]byte{annsPath: data}, want, nil)
			return len(want) > 0
		}
		if isSpared([]byte("{")) {
			t.Error("invalid data is spared")
		}
		start := time.Now()
		if !isSpared(configJSON(nil)) {
			t.Fatal("valid data is not spared")
		}
		<-u.sparingEnds
		if spared := isSpared(configJSON(nil)); spared || time.Since(start) != lateAnnouncementWait {
			t.Errorf("after %v, spared is %t", time.Since(start), spared)
		}
	})
}

func TestUsersAreCopiedAgainWithTheirParent(t *testing.T) {
	t.Parallel()
	c := newChanges(t)
	c.applyAll()
	c.settle()
	deleteTree(c.plain, c.path(usersPath))
	_, err := c.plain.Create(c.path(usersPath), nil, 0, openACL)
	c.succeeds(err)
	c.awaitCorrection()
	_, _, err = c.plain.Get(c.path(annsPath))
	c.succeeds(err)
}

// TestComparisonGoesOnAfterADeletedZnode: a znode that the comparison missed would keep a deleted credential.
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
		return isUser && d.plain.Delete(d.path(annsPath)+string(rest[:len(rest)-1]), anyVersion) == nil // the last byte is the flag for a watch
	})
	found := map[string][]byte{}
	d.succeeds(w.gather(usersPath, found, nil))
	if len(found) < users-1 {
		t.Errorf("found %d users, want %d", len(found), users-1)
	}
}
