package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"gregor/internal/coordinator"
	"gregor/internal/metadata"
)

// renamedTopics looks up a topic id by searching all topics, so the lookup still works after a
// topic is renamed.
type renamedTopics struct{ topicsWithIDs }

func (ts renamedTopics) TopicByID(id metadata.UUID) *metadata.Topic {
	for _, t := range ts.byName {
		if t.ID == id {
			return t
		}
	}
	return nil
}

// trashWorld is a test fixture whose topics can be deleted and restored. The coordinator's topic
// lookups reflect a change immediately. The corresponding event is delivered only when the test
// calls notify.
type trashWorld struct {
	*world
	live   map[string]*metadata.Topic
	trash  map[metadata.UUID]*metadata.Topic
	events []Event
}

func newTrashWorld() *trashWorld {
	w := &trashWorld{world: newWorld(), live: map[string]*metadata.Topic{}, trash: map[metadata.UUID]*metadata.Topic{}}
	w.config.Cluster.Topics = renamedTopics{topicsWithIDs{byName: w.live, reads: new(0)}}
	w.config.Cluster.Trashed = func(id metadata.UUID) *metadata.Topic { return w.trash[id] }
	w.config.Cluster.WasDeleted = func(id metadata.UUID) bool { return w.trash[id] == nil }
	return w
}

func (w *trashWorld) create(name string, id metadata.UUID) {
	w.live[name] = &metadata.Topic{Name: name, ID: id, Partitions: make([]*metadata.Partition, 1)}
	w.config.Cluster.NoteTopicChanges(w.config.Cluster.TopicsVersion+1, []string{name})
	if w.trash[id] != nil {
		w.takeOut(id)
	}
}

func (w *trashWorld) takeOut(id metadata.UUID) {
	delete(w.trash, id)
	w.config.Cluster.TrashVersion++
	w.events = append(w.events, Event{})
}

func (w *trashWorld) remove(name string, toTrash bool) {
	e := Event{DeletedTopics: []string{name}}
	if toTrash {
		t := w.live[name]
		w.trash[t.ID] = t
		w.config.Cluster.TrashVersion++
		e.Trashed = map[string]metadata.UUID{name: t.ID}
	}
	delete(w.live, name)
	w.config.Cluster.NoteTopicChanges(w.config.Cluster.TopicsVersion+1, []string{name})
	w.events = append(w.events, e)
}

func (w *trashWorld) notify(thenMs int64) {
	for _, e := range w.events {
		w.token++
		w.decide(e)
	}
	w.events = nil
	w.pass(thenMs)
}

func (w *trashWorld) commit(name string, id metadata.UUID, at int64) bool {
	w.release()
	req := unmanagedCommit("g", fmt.Sprintf("%s/0=%d", name, at))
	req.Topics[0].TopicID = id
	return w.answered[w.ask(Caller{}, req)].(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
}

func (w *trashWorld) wantOffsets(t *testing.T, want string) {
	t.Helper()
	w.notify(1000)
	w.take()
	if got := w.tell(fetchOfAll("g")); !strings.Contains(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestEachTopicKeepsItsOwnOffsetThroughDeletionsRestoresAndFailovers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newTrashWorld()
		want := map[metadata.UUID]int64{}
		check := func(mayWait bool) {
			for name, topic := range w.live {
				req := fetchOfAll("g")
				req.Groups[0].Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: name, Partitions: []int32{0}}}
				got := w.answered[w.ask(Caller{}, req)].(*kmsg.OffsetFetchResponse).Groups[0]
				if got.ErrorCode != 0 && !mayWait || got.ErrorCode == 0 && got.Topics[0].Partitions[0].Offset != want[topic.ID] {
					t.Fatalf("%s: got %+v, want offset %d", name, got, want[topic.ID])
				}
			}
		}
		for step := range int64(200) {
			name := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "topic")
			switch action := rapid.IntRange(0, 7).Draw(t, "action"); {
			// Simulate a coordinator failover. Some uncommitted records are lost, and so are all
			// pending notifications about topics.
			case action == 7:
				w.log = w.log[:rapid.IntRange(w.committed, len(w.log)).Draw(t, "kept")]
				w.committed = len(w.log)
				w.events = nil
				w.elect()
			case action >= 5:
				w.hold = true
				w.notify(resweepMs)
			case w.live[name] == nil && action < 4 && len(w.trash) > 0:
				w.create(name, rapid.SampledFrom(slices.SortedFunc(maps.Keys(w.trash), compareIDs)).Draw(t, "restored"))
			case w.live[name] == nil:
				w.create(name, idOf(fmt.Sprint(step)))
				want[w.live[name].ID] = -1
			case action >= 2:
				w.remove(name, action != 4)
			case w.commit(name, w.live[name].ID, step):
				want[w.live[name].ID] = step
			}
			check(true)
		}
		w.release()
		for id := range w.trash {
			w.takeOut(id)
		}
		w.notify(1000)
		check(false)
		for name := range w.m.offsets["g"] {
			if len(name) > 1 {
				t.Fatalf("the trash is empty, but %s still has an offset", name)
			}
		}
	})
}

func compareIDs(a, b metadata.UUID) int { return slices.Compare(a[:], b[:]) }

func TestOffsetWithoutTopicIDComesBackAfterMoreThanItsRetention(t *testing.T) {
	w := newTrashWorld()
	w.create("t", idOf("t"))
	w.commit("t", metadata.ZeroUUID, 7)
	w.remove("t", true)
	w.notify(2 * w.config.OffsetsRetentionMs)
	w.create("t", idOf("other"))
	w.create("u", idOf("t"))
	w.wantOffsets(t, "g( u-0=7 )")
}

func TestTransactionThatEndsInTheTrashDecidesTheOffset(t *testing.T) {
	for commits, want := range map[bool]string{true: "g( u-0=9 )", false: "g( u-0=7 )"} {
		w := newTrashWorld()
		w.create("t", idOf("t"))
		w.commit("t", idOf("t"), 7)
		r := offsetRecord("g", "t", 0, &offset{at: 9, leaderEpoch: -1, expiresMs: -1, topicID: idOf("t")})
		r.ProducerID = 1
		w.apply(r)
		w.remove("t", true)
		w.notify(1000)
		w.mark(coordinator.Marker{ProducerID: 1, Commit: commits})
		w.create("u", idOf("t"))
		w.wantOffsets(t, want)
	}
}

// The broker has checked the request before the deletion, and the coordinator gets it afterwards.
func TestLateCommitIsRefusedUnlessItsTopicIsBackUnderThatName(t *testing.T) {
	for restoredAs, want := range map[string]bool{"": false, "u": false, "t": true} {
		w := newTrashWorld()
		w.create("t", idOf("t"))
		w.commit("t", idOf("t"), 7)
		w.remove("t", true)
		w.notify(1000)
		if restoredAs != "" {
			w.create(restoredAs, idOf("t"))
			w.notify(1000)
		}
		req := &kmsg.TxnOffsetCommitRequest{Version: 5, Group: "g", ProducerID: 1, Generation: -1}
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "t", TopicID: idOf("t"), Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 9}}},
		}
		code := w.answered[w.ask(Caller{}, req)].(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
		if accepted := code == 0; accepted != want {
			t.Errorf("restored as %q: got the error code %d, want accepted=%t", restoredAs, code, want)
		}
		if accepted := w.commit("t", idOf("t"), 9); accepted != want {
			t.Errorf("restored as %q, without a transaction: got accepted=%t, want %t", restoredAs, accepted, want)
		}
	}
}

// A coordinator without support for the trash may have accepted the transaction's offset.
func TestRestoredOffsetDoesNotOverrideThatOfAnOpenTransaction(t *testing.T) {
	for commits, want := range map[bool]string{true: "g( t-0=9 )", false: "g( t-0=7 )"} {
		w := newTrashWorld()
		w.create("t", idOf("t"))
		w.commit("t", idOf("t"), 7)
		w.remove("t", true)
		w.notify(1000)
		w.create("t", idOf("t"))
		r := offsetRecord("g", "t", 0, &offset{at: 9, leaderEpoch: -1, expiresMs: -1, topicID: idOf("t")})
		r.ProducerID = 1
		w.apply(r)
		w.notify(1000)
		w.mark(coordinator.Marker{ProducerID: 1, Commit: commits})
		w.wantOffsets(t, want)
	}
}

func TestShareGroupKeepsATopicInTheTrashUntilTheGroupIsDeleted(t *testing.T) {
	w := newTrashWorld()
	w.create("t", idOf("t"))
	w.finishWork(w.shareBeat("a"))
	w.remove("t", true)
	w.create("t", idOf("other"))
	w.finishWork(w.shareBeat("a"))
	w.shareLeave("a")
	ofNewTopic := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "t"}}}
	w.finishWork(wantWork(t, w.workFor(ofNewTopic), "delete t/0"))
	work := wantWork(t, w.workFor(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}), "delete t/0")
	if work.Delete[0].TopicID != idOf("t") {
		t.Errorf("the group deletes the state of %q, want that of the topic in the trash", work.Delete[0].TopicID)
	}
}

func TestParkedOffsetsOutlastASnapshotWithoutTheTrash(t *testing.T) {
	w := newTrashWorld()
	w.config.Cluster.WasDeleted = func(metadata.UUID) bool { return false }
	w.create("a", idOf("a"))
	w.commit("a", idOf("a"), 77)
	w.remove("a", true)
	w.notify(1000)
	w.takeOut(idOf("a"))
	w.notify(1000)
	w.create("a", idOf("a"))
	w.takeOut(idOf("a"))
	w.wantOffsets(t, "77")
}
