package zk

import (
	"errors"
	"fmt"
	"strings"
	"testing"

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
	w := r.mirror.newWrite(r.orders.f, ownedRoot{})
	w.ctx = t.Context()
	for i := range 2 * manyLocked {
		r.succeeds(w.create(topicPath(fmt.Sprint(i)), nil))
	}
	if err := w.flush(); !errors.Is(err, errChangesWaiting) {
		t.Errorf("got the error %v", err)
	}
}
