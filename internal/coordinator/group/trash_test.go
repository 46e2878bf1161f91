package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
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
	w.deliver()
	w.pass(thenMs)
}

// deliver tells the coordinator about the changes of topics, and runs no timer.
func (w *trashWorld) deliver() {
	for _, e := range w.events {
		w.token++
		w.decide(e)
	}
	w.events = nil
}

func (w *trashWorld) commit(name string, id metadata.UUID, at int64) bool {
	w.release()
	req := unmanagedCommit("g", fmt.Sprintf("%s/0=%d", name, at))
	req.Topics[0].TopicID = id
	return w.answered[w.ask(Caller{}, req)].(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
}

// commitInTransaction sends a TxnOffsetCommit of producer 1, and reports whether it is accepted.
func (w *trashWorld) commitInTransaction(name string, id metadata.UUID, at int64) bool {
	return w.txnCommitCode(name, id, at, 1) == 0
}

func (w *trashWorld) txnCommitCode(name string, id metadata.UUID, at, producer int64) int16 {
	w.release()
	req := &kmsg.TxnOffsetCommitRequest{Version: 5, Group: "g", ProducerID: producer, Generation: -1}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: name, TopicID: id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: at}}},
	}
	return w.answered[w.ask(Caller{}, req)].(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

// commitUnchecked stores an offset as a coordinator without support for the trash would. Afterwards
// a new coordinator takes over.
func (w *trashWorld) commitUnchecked(name string, id metadata.UUID, at, producer int64) {
	w.release()
	r := offsetRecord("g", name, 0, &offset{at: at, leaderEpoch: -1, committedMs: w.time().WallMs, expiresMs: -1, topicID: id})
	r.ProducerID = producer
	w.apply(r)
	w.events = nil
	w.elect()
}

func (w *trashWorld) endTransaction(commits bool) {
	w.release()
	w.mark(coordinator.Marker{ProducerID: 1, Commit: commits})
}

// isUnused reports whether the group has no offset under a topic name.
func (w *trashWorld) isUnused(name string) bool {
	return w.m.offsets["g"][name] == nil && w.m.inTransactions["g"][place{"g", name, 0}] == nil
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
		// Offsets without a topic id are safe only if the coordinator sees each deletion.
		withoutIDs := rapid.Bool().Draw(t, "without ids")
		inTransaction := map[metadata.UUID]int64{}
		endTransaction := func() {
			commits := rapid.Bool().Draw(t, "commits")
			w.endTransaction(commits)
			if commits {
				maps.Copy(want, inTransaction)
			}
			clear(inTransaction)
		}
		commit := func(name string, id metadata.UUID, at int64, unchecked bool) {
			producer := rapid.SampledFrom([]int64{coordinator.NoProducer, 1}).Draw(t, "producer")
			switch {
			case unchecked:
				w.commitUnchecked(name, id, at, producer)
			case producer == 1 && !w.commitInTransaction(name, id, at), producer != 1 && !w.commit(name, id, at):
				return
			}
			if producer == 1 {
				inTransaction[id] = at
				return
			}
			want[id] = at
			delete(inTransaction, id)
		}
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
			// One name sorts before the names of parked offsets, and the other after them.
			name := rapid.SampledFrom([]string{"A", "b"}).Draw(t, "topic")
			switch action := rapid.IntRange(0, 9).Draw(t, "action"); {
			// A commit arrives late: its topic may have been deleted or renamed on the way.
			case action == 9 && len(want) > 0:
				commit(name, rapid.SampledFrom(slices.SortedFunc(maps.Keys(want), compareIDs)).Draw(t, "late"), step, false)
			case action == 8:
				endTransaction()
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
				if withoutIDs {
					w.deliver()
					w.release()
				}
			case action == 1 && withoutIDs:
				if id := w.live[name].ID; w.commit(name, metadata.ZeroUUID, step) {
					want[id] = step
					delete(inTransaction, id)
				}
			default:
				commit(name, w.live[name].ID, step, action == 1 && w.isUnused(name))
			}
			check(true)
		}
		endTransaction()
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
	w := withOffsetWithoutID()
	w.remove("t", true)
	w.notify(2 * w.config.OffsetsRetentionMs)
	w.create("t", idOf("other"))
	w.create("u", idOf("t"))
	w.wantOffsets(t, "g( u-0=7 )")
}

func TestTransactionThatEndsInTheTrashDecidesTheOffset(t *testing.T) {
	id, none := idOf("t"), metadata.ZeroUUID
	for _, ids := range [][2]metadata.UUID{{id, id}, {none, id}, {id, none}, {none, none}} {
		for commits, want := range map[bool]string{true: "g( u-0=9 )", false: "g( u-0=7 )"} {
			w := newTrashWorld()
			w.create("t", id)
			w.commit("t", ids[0], 7)
			w.commitInTransaction("t", ids[1], 9)
			w.remove("t", true)
			w.notify(1000)
			w.endTransaction(commits)
			w.create("t", idOf("other"))
			w.create("u", id)
			w.wantOffsets(t, want)
		}
	}
}

func TestCleanupOfADeletedTopicSparesATransactionOfItsSuccessor(t *testing.T) {
	w := newTrashWorld()
	w.create("t", idOf("t"))
	w.commit("t", idOf("t"), 7)
	w.remove("t", false)
	w.create("t", idOf("other"))
	w.commitInTransaction("t", idOf("other"), 9)
	w.notify(1000)
	w.endTransaction(true)
	w.wantOffsets(t, "g( t-0=9 )")
}

// withOffsetWithoutID returns a world in which the topic t has the offset 7, stored without an id.
func withOffsetWithoutID() *trashWorld {
	w := newTrashWorld()
	w.create("t", idOf("t"))
	w.commit("t", metadata.ZeroUUID, 7)
	return w
}

func TestOffsetWithoutTopicIDFollowsItsTopicThroughAFailover(t *testing.T) {
	for _, inTransaction := range []bool{true, false} {
		w := withOffsetWithoutID()
		if inTransaction {
			w.commitInTransaction("t", idOf("t"), 9)
		}
		w.remove("t", true)
		w.deliver()
		w.elect()
		w.endTransaction(false)
		w.create("t", idOf("other"))
		w.create("u", idOf("t"))
		w.wantOffsets(t, "g( u-0=7 )")
	}
}

func TestOffsetWithoutTopicIDIsDeletedIfItsTopicIsPurgedDuringATransaction(t *testing.T) {
	w := withOffsetWithoutID()
	w.commitInTransaction("t", metadata.ZeroUUID, 9)
	w.remove("t", true)
	w.notify(1000)
	w.takeOut(idOf("t"))
	w.notify(1000)
	w.endTransaction(false)
	w.create("t", idOf("other"))
	w.notify(1000)
	w.elect()
	w.wantOffsets(t, "g( )")
}

func TestSuccessorDoesNotOverwriteAnOffsetWithoutTopicIDDuringALongCleanup(t *testing.T) {
	w := withOffsetWithoutID()
	for i := range stepWork {
		w.ask(Caller{}, unmanagedCommit(fmt.Sprint("before-g-", i), "t/0=1"))
	}
	w.remove("t", true)
	w.deliver()
	w.create("t", idOf("other"))
	w.commit("t", idOf("other"), 1)
	w.create("u", idOf("t"))
	w.wantOffsets(t, "u-0=7")
}

func TestRestoredTopicDoesNotTakeAnOffsetThatMayBeOfAnotherTopic(t *testing.T) {
	w := withOffsetWithoutID()
	w.remove("t", true)
	w.notify(1000)
	w.create("t", idOf("t"))
	w.live["t"].Comeback = &metadata.Comeback{}
	w.commitUnchecked("t", metadata.ZeroUUID, 500, coordinator.NoProducer)
	w.wantOffsets(t, "g( t-0=7 )")
}

func TestTransactionThatWouldWaitForItselfIsToldToAbort(t *testing.T) {
	w := newTrashWorld()
	w.create("t", idOf("t"))
	w.commitInTransaction("t", idOf("t"), 9)
	w.remove("t", true)
	w.create("t", idOf("other"))
	w.create("u", idOf("t"))
	w.notify(1000)
	for name, topic := range w.live {
		for producer, want := range map[int64]*kerr.Error{1: kerr.IllegalGeneration, 2: kerr.CoordinatorLoadInProgress} {
			if got := w.txnCommitCode(name, topic.ID, 1, producer); got != want.Code {
				t.Errorf("topic %s, producer %d: got %v, want %v", name, producer, kerr.ErrorForCode(got), want)
			}
		}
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
		if accepted := w.commitInTransaction("t", idOf("t"), 9); accepted != want {
			t.Errorf("restored as %q: got accepted=%t, want %t", restoredAs, accepted, want)
		}
		if accepted := w.commit("t", idOf("t"), 9); accepted != want {
			t.Errorf("restored as %q, without a transaction: got accepted=%t, want %t", restoredAs, accepted, want)
		}
	}
}

// A coordinator without support for the trash may have accepted the transaction's offset.
func TestRestoredOffsetDoesNotOverrideThatOfAnOpenTransaction(t *testing.T) {
	for _, restoredAs := range []string{"t", "u"} {
		for commits, want := range map[bool]int{true: 9, false: 7} {
			w := newTrashWorld()
			w.create("t", idOf("t"))
			w.commit("t", idOf("t"), 7)
			w.remove("t", true)
			w.notify(1000)
			w.create(restoredAs, idOf("t"))
			w.commitUnchecked("t", idOf("t"), 9, 1)
			w.notify(1000)
			w.endTransaction(commits)
			w.wantOffsets(t, fmt.Sprintf("g( %s-0=%d )", restoredAs, want))
		}
	}
}

func TestParkingSparesATransactionOfTheNextTopicOfThatName(t *testing.T) {
	w := newTrashWorld()
	w.create("t", idOf("t"))
	w.commit("t", idOf("t"), 7)
	w.remove("t", true)
	w.create("t", idOf("other"))
	w.commitUnchecked("t", idOf("other"), 9, 1)
	w.notify(1000)
	w.endTransaction(true)
	w.wantOffsets(t, "g( t-0=9 )")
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
