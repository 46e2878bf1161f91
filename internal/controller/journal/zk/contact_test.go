package zk

import (
	"errors"
	"testing"
	"time"

	"gregor/internal/controller/journal"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

func (w *world) setHeadPermissions(permissions int32) {
	_, err := w.plain.SetACL(w.path(headPath), gozk.WorldACL(permissions), anyVersion)
	w.succeeds(err)
}

func TestFollowerCatchesUpAfterAWrongACL(t *testing.T) {
	t.Parallel()
	for name, lasts := range map[string]bool{"for a moment": false, "until the follower notices": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			leader := w.settled(w.join(1))
			follower := w.join(2)
			w.all(leader.mustAppend("before"), leader, follower)
			w.setHeadPermissions(gozk.PermAll &^ gozk.PermRead)
			last := leader.mustAppend("meanwhile")
			w.all(last, leader)
			if lasts {
				kit.Until(t, "the follower has no contact", func() bool { return follower.client.Contact() < 0 })
			}
			repaired := time.Now()
			w.setHeadPermissions(gozk.PermAll)
			w.all(last, follower)
			kit.Until(t, "the follower has contact", func() bool { return follower.client.Contact() > 0 })
			if lasts && follower.client.Contact() > time.Since(repaired) {
				t.Error("the time without access counts as contact")
			}
		})
	}
}

func TestLockedOutLeaderGivesWay(t *testing.T) {
	t.Parallel()
	w := worldWithLogins(t)
	leader := w.settled(w.join(1))
	follower := w.joinAsKafka(2)
	_, err := w.plain.SetACL(w.path(logPath), aclFor("/", kafkaOwns), anyVersion)
	w.succeeds(err)
	leader.mustAppend("refused")
	w.leader(follower)
}

func TestIdleLeaderNoticesAWrongACL(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	leader := w.settled(w.join(1))
	w.setHeadPermissions(gozk.PermAdmin)
	kit.Until(t, "the leader has no contact", func() bool { return leader.client.Contact() < 0 })
	w.setHeadPermissions(gozk.PermAll)
	kit.Until(t, "the leader has contact", func() bool { return leader.client.Contact() > 0 })
}

func TestNewLeaderDoesNotTakeAnUnreadableLogForAMissingLog(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	leader := w.settled(w.join(1))
	s, err := leader.client.live(t.Context())
	w.succeeds(err)
	_, err = w.plain.SetACL(w.path(logPath), gozk.WorldACL(gozk.PermAdmin), anyVersion)
	w.succeeds(err)
	err = (&Engine{ctx: t.Context(), c: leader.client}).sweepUncommitted(&fence{s: s})
	if !errors.Is(err, gozk.ErrNoAuth) || errors.Is(err, journal.ErrCorrupt) {
		t.Errorf("got %v, want a missing permission, which the node retries", err)
	}
}
