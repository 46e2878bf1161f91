package group

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"gregor/internal/coordinator"
	"gregor/internal/metadata"
)

func TestEachTopicKeepsItsOwnOffsetThroughDeletionsRestoresAndFailovers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newTrashWorld()
		want := map[metadata.UUID]int64{}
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
			retentionMs := rapid.SampledFrom([]int64{-1, 1 << 30}).Draw(t, "retention")
			switch {
			case unchecked && rapid.Bool().Draw(t, "without id"):
				w.commitUnchecked(name, metadata.ZeroUUID, at, producer)
			case unchecked:
				w.commitUnchecked(name, id, at, producer)
			case producer == 1 && !w.commitInTransaction(name, id, at), producer != 1 && !w.commitWithRetention(name, id, at, retentionMs):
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
			w.commitUnchecked("t", ids[0], 7, coordinator.NoProducer)
			w.commitUnchecked("t", ids[1], 9, 1)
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
	w.commitUnchecked("t", metadata.ZeroUUID, 7, coordinator.NoProducer)
	return w
}

func TestOffsetWithoutTopicIDIsDeletedIfItsTopicIsPurgedDuringATransaction(t *testing.T) {
	w := withOffsetWithoutID()
	w.commitUnchecked("t", metadata.ZeroUUID, 9, 1)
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

// The cleanup of t takes several steps. Meanwhile u is deleted, and an earlier u is restored.
func TestRestoredOffsetOutlastsTheCleanupOfItsName(t *testing.T) {
	for groups := 0; groups <= 2*stepWork; groups += stepWork / 5 {
		w := withOffsetWithoutID()
		w.create("u", idOf("first"))
		w.commit("u", idOf("first"), 8)
		w.remove("u", true)
		w.notify(1000)
		w.create("u", idOf("second"))
		w.commitUnchecked("u", metadata.ZeroUUID, 500, coordinator.NoProducer)
		for i := range groups {
			w.ask(Caller{}, unmanagedCommit(fmt.Sprint("z", i), "t/0=1"))
		}
		w.remove("t", true)
		w.remove("u", true)
		w.create("u", idOf("first"))
		w.notify(1000)
		w.create("v", idOf("second"))
		w.wantOffsets(t, "g( u-0=8 v-0=500 )")
	}
}

func TestTransactionOfAPurgedTopicHoldsUpNoCommit(t *testing.T) {
	withoutOffset := newTrashWorld()
	withoutOffset.create("t", idOf("t"))
	for _, w := range []*trashWorld{withOffsetWithoutID(), withoutOffset} {
		w.commitUnchecked("t", metadata.ZeroUUID, 9, 1)
		w.remove("t", true)
		w.notify(1000)
		w.takeOut(idOf("t"))
		w.create("t", idOf("other"))
		w.notify(1000)
		w.commit("t", idOf("other"), 1)
		w.wantOffsets(t, "g( t-0=1 )")
	}
}

func TestTransactionOfADeletedTopicDoesNotAffectTheOffsetOfItsSuccessor(t *testing.T) {
	w := newTrashWorld()
	w.create("t", idOf("t"))
	w.commitUnchecked("t", metadata.ZeroUUID, 9, 1)
	w.remove("t", false)
	w.create("t", idOf("other"))
	w.commitUnchecked("t", idOf("other"), 5, coordinator.NoProducer)
	if moving := w.m.movingTopics("g"); moving != nil {
		t.Errorf("requests for %v must wait, want none", moving)
	}
	w.remove("t", true)
	w.create("u", idOf("other"))
	if !w.m.movingTopics("g")["u"] {
		t.Error("requests for the restored topic do not wait for its offset")
	}
	w.wantOffsets(t, "g( u-0=5 )")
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
