package zk

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

func (r protectedRoot) exists(p string) bool {
	stat, err := r.owner.exists(r.t.Context(), p)
	r.succeeds(err)
	return stat != nil
}

func TestLockedTopicHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	for _, p := range []string{topicPath("t"), partitionsPath("t"), statePath("t", 0), topicConfigPath("t")} {
		for name, everybodyMay := range map[string]int32{"readable": gozk.PermRead, "unreadable": gozk.PermWrite} {
			t.Run(name+strings.ReplaceAll(p, "/", " "), func(t *testing.T) {
				r := newProtectedRoot(t)
				r.lock(p, everybodyMay)
				r.changes().applyAll()
				r.settle()
				r.apply(&metadata.RemoveTopicRecord{TopicID: metadata.UUID{1}}, &metadata.TopicRecord{Name: "u", TopicID: metadata.UUID{2}})
				r.settle()
				if !r.exists(topicPath("u")) || !r.exists(topicConfigPath("u")) {
					t.Error("the other topic is not copied")
				}
				r.awaitLogged(errLocked.Error() + ": " + itemOf(p))
				r.changes().applyAll()
				r.settle()
				r.unlock(p)
				kit.Until(t, "the deleted topic is gone", func() bool { return !r.exists(itemOf(p)) })
			})
		}
	}
}

func TestSearchForLockedZnodesGivesWay(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.lock(topicsPath, gozk.PermRead)
	r.mirror.configsCopy.written = r.image
	r.apply(&metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), Name: "log.cleaner.threads", Value: new("2")})
	w := r.writeByHand()
	for i := range 2 * manyLocked {
		r.succeeds(w.create(topicPath(fmt.Sprint(i)), nil))
	}
	if err := w.flush(); !errors.Is(err, errChangesWaiting) {
		t.Errorf("got the error %v", err)
	}
}

// writeByHand returns a write of the mirror, whose goroutine must have ended.
func (r protectedRoot) writeByHand() *mirrorWrite {
	r.mirror.ctx = r.t.Context()
	return r.mirror.newWrite(r.orders.f, r.mirror.root)
}

// pretendAnnouncement fires the watch of a mirror whose goroutine has ended.
func (r protectedRoot) pretendAnnouncement() {
	fired := make(chan gozk.Event, 1)
	fired <- gozk.Event{}
	r.mirror.changes = fired
	r.mirror.ctx = r.t.Context()
}

func TestInterruptedSearchForLockedZnodesGoesOn(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.lock(topicsPath, gozk.PermRead)
	for i := range 2 * manyLocked {
		r.apply(&metadata.TopicRecord{Name: fmt.Sprint(i), TopicID: metadata.UUID{2, byte(i)}})
	}
	r.pretendAnnouncement()
	tree := &r.mirror.topicsCopy
	for _, wantDone := range []bool{false, true} {
		r.mirror.copyTree(tree, ownedRoot{}, r.image, func(w *mirrorWrite, _ *metadata.Image) error { return w.copyTopics(nil, r.image, nil) })
		if done := tree.written != nil; done != wantDone {
			t.Fatalf("the copy is done: %v, want %v", done, wantDone)
		}
	}
}

func TestStreamOfAnnouncementsKeepsNoDeletedCredential(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(1, "deleted")
	r.mirror.Close()
	r.apply(&metadata.RemoveUserScramCredentialRecord{Name: "ann", Mechanism: 1})
	r.byApachesToolAsOwner("bob", "other")
	r.pretendAnnouncement()
	r.mirror.forgetCopy()
	kit.Until(t, "the credential has left the copy", func() bool {
		if err := r.writeByHand().reconcileConfigs(r.image); !errors.Is(err, errChangesWaiting) {
			t.Fatalf("got the error %v", err)
		}
		values, err := r.tool.Config(t.Context(), "users/ann")
		return err == nil && len(values) == 0
	})
	r.changes().applyAll()
	r.awaitOnlyPassword("bob", "other")
}

func TestAnswerWaitsForTheCopy(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(1, "deleted")
	r.mirror.Close()
	r.apply(&metadata.RemoveUserScramCredentialRecord{Name: "ann", Mechanism: 1})
	start := time.Now()
	inOrder := make(chan bool, 1)
	r.mirror.AfterCopied(func() { inOrder <- time.Since(start) >= copyWait || !r.exists(annsPath) })
	r.mirror.ctx = t.Context()
	r.mirror.step()
	if len(r.mirror.currentWaiters()) > 0 {
		t.Error("the answer still waits")
	}
	if !<-inOrder {
		t.Error("the answer came before the copy")
	}
	r.mirror.AfterCopied(func() { close(inOrder) })
	<-inOrder // no step follows, so the limit ends this wait
}
