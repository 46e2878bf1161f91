package zk

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/controller/journal/zk/zkdata"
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
		for name, publicPerms := range map[string]int32{"readable": gozk.PermRead, "unreadable": gozk.PermWrite} {
			t.Run(name+strings.ReplaceAll(p, "/", " "), func(t *testing.T) {
				r := newProtectedRoot(t)
				r.lock(p, publicPerms)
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

// writeByHand returns a mirrorWrite, so that the test itself can write metadata to ZooKeeper as the
// mirror would. The mirror's goroutine must have been stopped.
func (r protectedRoot) writeByHand() *mirrorWrite {
	r.mirror.ctx = r.t.Context()
	return r.mirror.newWrite(r.orders.f, r.mirror.root)
}

// pretendAnnouncement fires the mirror's ZooKeeper watch, as if a tool had posted a config change
// notification. The mirror's goroutine must have been stopped.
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
		r.mirror.copyTree(tree, ownedRoot{}, r.image, func(w *mirrorWrite, _ *metadata.Image) error {
			return w.copyTopics(nil, r.image, nil)
		})
		if done := tree.written != nil; done != wantDone {
			t.Fatalf("the copy is done: %v, want %v", done, wantDone)
		}
	}
}

func TestNamesThatZooKeeperRefusesHoldUpNobody(t *testing.T) {
	c := newCopiedUser(t)
	for _, name := range []string{".", ".."} {
		user, err := zkdata.ParseScramCredential(name, 1, credential("first"))
		c.succeeds(err)
		c.apply(user, &metadata.ClientQuotaRecord{
			Entity: []metadata.QuotaEntity{{EntityType: "client-id", EntityName: &name}}, Key: "producer_byte_rate", Value: 1,
		})
		c.settle()
		c.apply(&metadata.RemoveUserScramCredentialRecord{Name: name, Mechanism: 1})
	}
	c.apply(deletionOf512)
	c.awaitUser("first", "")
}
