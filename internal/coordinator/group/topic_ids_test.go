package group

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
)

func TestOffsetWithoutTopicIDFollowsItsTopicThroughAFailover(t *testing.T) {
	for commits, want := range map[bool]string{true: "g( u-0=9 )", false: "g( u-0=7 )"} {
		for failsBefore := range 5 {
			w := withOffsetWithoutID()
			w.commitUnchecked("t", metadata.ZeroUUID, 9, 1)
			for i, step := range []func(){
				func() { w.remove("t", true) },
				func() { w.notify(1000) },
				func() { w.create("t", idOf("other")) },
				func() { w.create("u", idOf("t")) },
				func() { w.endTransaction(commits) },
			} {
				if i == failsBefore {
					w.events = nil
					w.elect()
				}
				step()
			}
			w.wantOffsets(t, want)
		}
	}
}

func TestNewTopicInheritsNoOffsetAfterAMissedDeletion(t *testing.T) {
	for name, commit := range map[string]func(w *trashWorld){
		"with a retention time": func(w *trashWorld) { w.commitWithRetention("t", idOf("t"), 7, 60_000) },
		"without an id": func(w *trashWorld) {
			w.commitUnchecked("t", metadata.ZeroUUID, 7, coordinator.NoProducer)
			w.pass(0)
		},
		"in a transaction without an id": func(w *trashWorld) {
			w.commitUnchecked("t", metadata.ZeroUUID, 7, 1)
			w.pass(0)
			w.endTransaction(true)
		},
		"behind a transaction that stays open": func(w *trashWorld) {
			w.commitUnchecked("t", metadata.ZeroUUID, 7, coordinator.NoProducer)
			w.commitUnchecked("t", idOf("t"), 9, 1)
			w.pass(0)
		},
		"while the metadata lacks the topic": func(w *trashWorld) {
			w.remove("t", false)
			w.forgetOwners()
			w.commitUnchecked("t", metadata.ZeroUUID, 7, coordinator.NoProducer)
			w.create("t", idOf("t"))
			w.wantOffsets(t, "g( t-0=7 )")
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTrashWorld()
			w.create("t", idOf("t"))
			commit(w)
			w.remove("t", false)
			w.create("t", idOf("other"))
			w.forgetOwners()
			w.events = nil
			w.elect()
			w.wantOffsets(t, "g( )")
		})
	}
}

func TestNewTopicInheritsNoOffsetAfterADeletionBeforeTheFirstLoad(t *testing.T) {
	for _, toTrash := range []bool{true, false} {
		w := withOffsetWithoutID()
		w.stepClock(-60_000)
		w.remove("t", toTrash)
		w.create("t", idOf("other"))
		w.elect()
		w.wantOffsets(t, "g( )")
	}
}

func TestTopicIDIsStoredOnceAndChangesNothingElse(t *testing.T) {
	for _, want := range []offset{
		{at: 7, leaderEpoch: 3, metadata: "m", committedMs: 5, expiresMs: -1},
		{at: 7, leaderEpoch: -1, metadata: "m", committedMs: 5, expiresMs: 1 << 40},
	} {
		w := newTrashWorld()
		w.create("t", idOf("t"))
		w.apply(offsetRecord("g", "t", 0, &want))
		for range 3 {
			w.elect()
			w.pass(10 * storeIDsRetryMs)
		}
		want.topicID = idOf("t")
		want.position = 2
		if got := *w.m.offsets["g"].get("t", 0).latest; got != want {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
}

func TestStoringATopicIDDoesNotOverrideATransaction(t *testing.T) {
	w := withOffsetWithoutID()
	w.commitInTransaction("t", idOf("t"), 9)
	w.pass(storeIDsRetryMs)
	w.endTransaction(true)
	w.wantOffsets(t, "g( t-0=9 )")
}

func TestNoteIsWrittenOnceAndIsNotNeededAfterTheTransaction(t *testing.T) {
	w := withOffsetWithoutID()
	w.commitInTransaction("t", idOf("t"), 9)
	w.take()
	for range 2 {
		w.pass(10 * storeIDsRetryMs)
		w.elect()
	}
	if got, want := w.take(), "record  offset g t@1000000-0: deleted\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	w.endTransaction(false)
	w.pass(storeIDsRetryMs)
	if got := w.m.offsets["g"].get("t", 0).latest; got.idIsInferred || got.topicID != idOf("t") {
		t.Errorf("got %#v, want an offset whose record has the id", got)
	}
}

func TestRestoredTopicTakesOnlyAnOffsetFromAfterItsRestore(t *testing.T) {
	for _, isParked := range []bool{true, false} {
		for isAfter, want := range map[bool]string{true: "g( u-0=500 )", false: "g( u-0=7 )"} {
			w := withOffsetWithoutID()
			w.pass(0)
			w.remove("t", true)
			if isParked {
				w.notify(1000)
			}
			if !isAfter {
				w.commitUnchecked("u", metadata.ZeroUUID, 500, coordinator.NoProducer)
			}
			w.create("u", idOf("t"))
			if isAfter {
				w.commitUnchecked("u", metadata.ZeroUUID, 500, coordinator.NoProducer)
			}
			w.wantOffsets(t, want)
		}
	}
}

func TestSlowFollowersCauseNoFurtherNotes(t *testing.T) {
	w := withOffsetWithoutID()
	w.create("u", idOf("u"))
	w.commitUnchecked("u", metadata.ZeroUUID, 9, 1)
	w.hold = true
	w.pass(3 * storeIDsRetryMs)
	if got := w.take(); strings.Contains(got, "t@") || strings.Count(got, "u@") != 1 {
		t.Errorf("got %q, want one note, for the offset in the transaction", got)
	}
}

func TestValueOfKafka3KeepsTheTopicID(t *testing.T) {
	w := newTrashWorld()
	want := offset{at: 7, leaderEpoch: 3, committedMs: 5, expiresMs: -1, topicID: idOf("t"), position: 1}
	r, _, _ := offsetToStore("g", "t", 0, &want, nil, &Config{OldOffsetValues: true})
	w.apply(r)
	if got := *w.m.offsets["g"].get("t", 0).latest; got != want || r.Value[1] != 3 {
		t.Errorf("got %#v in version %d, want %#v in version 3", got, r.Value[1], want)
	}
}

func TestOnlyVersion1SetsTheTimeOfACommit(t *testing.T) {
	for _, version := range []int16{1, 2} {
		w := newWorld()
		req := unmanagedCommit("g", "t/0=1")
		req.Topics[0].Partitions[0].Timestamp = 12345
		w.ask(Caller{Version: version}, req)
		if got := w.m.offsets["g"].get("t", 0).latest.committedMs; (got == 12345) != (version == 1) {
			t.Errorf("version %d: the commit has the time %d", version, got)
		}
	}
}

func TestHeadersDoNotCountForTheLimitOfACommit(t *testing.T) {
	w := newWorld()
	req := unmanagedCommit("g", "t/0=1")
	req.RetentionTimeMillis = 60_000
	req.Topics[0].Partitions = make([]kmsg.OffsetCommitRequestTopicPartition, 14_000)
	var out coordinator.Effects[kmsg.Response]
	w.m.Decide(1, Event{Request: req}, w.time(), &out)
	if len(out.Records) != 14_000 || !out.Divisible {
		t.Errorf("got %d records, divisible=%t; want all of them, in several batches", len(out.Records), out.Divisible)
	}
}

// fullLog has one offset without a topic id, from leader epoch 5. It refuses appends while isFull
// is set.
type fullLog struct {
	endlessLog
	isFull atomic.Bool
}

func (l *fullLog) Read(from int64, _ int) ([]byte, error) {
	if from > 0 {
		return nil, nil
	}
	r := offsetRecord("g", "t", 0, &offset{at: 7, expiresMs: -1})
	b := record.NewBuilder(record.BuilderOptions{})
	b.Append(0, r.Key, r.Value)
	batch := b.Build()
	batch.SetLeaderEpoch(5)
	return batch, nil
}

func (l *fullLog) Append(epoch int32, b []byte) (int64, error) {
	if l.isFull.Load() {
		return 0, errors.New("the disk is full")
	}
	return l.endlessLog.Append(epoch, b)
}

func TestOffsetsCanBeFetchedWhileTheirTopicIDsCannotBeStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTrashWorld()
		w.create("t", idOf("t"))
		s := NewService(Options{Config: w.m.config})
		defer s.Close()
		log := &fullLog{endlessLog: endlessLog{end: 1}}
		log.isFull.Store(true)
		s.SetPartitions(1)
		s.Elected(0, 6, log)
		time.Sleep(time.Second + time.Millisecond)
		if got := answer(t, s.OffsetFetch, 8, fetchOfAll("g")).Groups[0]; len(got.Topics) != 1 {
			t.Errorf("got %+v, want the offset", got)
		}
		log.isFull.Store(false)
		time.Sleep(storeIDsAfterFailureMs * time.Millisecond)
		if got := log.EndOffset(); got != 2 {
			t.Errorf("the log has %d records, want 2", got)
		}
	})
}

func TestTheOwnerOfAnOffsetIsLookedUpByThePartitionAndEpochOfItsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTrashWorld()
		w.create("t", idOf("t"))
		lookups := make(chan string, 1)
		w.config.Cluster.TopicOfKafkaCommit = func(name string, partition, leaderEpoch int32) metadata.UUID {
			lookups <- fmt.Sprintf("%s %d %d", name, partition, leaderEpoch)
			return idOf("t")
		}
		s := NewService(Options{Config: w.m.config})
		defer s.Close()
		s.Elected(3, 6, &fullLog{endlessLog: endlessLog{end: 1}})
		if got := <-lookups; got != "t 3 5" {
			t.Errorf("got the lookup %q, want topic t, partition 3 and epoch 5", got)
		}
	})
}

func TestOffsetFromBeforeADeletionKeepsItsTopicThroughARollback(t *testing.T) {
	w := withOffsetWithoutID()
	w.remove("t", true)
	w.create("t", idOf("other"))
	w.changeImage(&metadata.RegisterBrokerRecord{}) // a Kafka broker
	w.create("v", idOf("v"))
	w.commitUnchecked("v", metadata.ZeroUUID, 9, coordinator.NoProducer)
	w.create("u", idOf("t"))
	w.events = nil
	w.elect()
	w.wantOffsets(t, "g( u-0=7 v-0=9 )")
}

// After a rollback, an older coordinator has stored an offset of the new topic.
func TestOffsetFromAfterADeletionBelongsToTheNewTopic(t *testing.T) {
	for isParked, ofOldTopic := range map[bool]string{true: "u-0=7 ", false: ""} {
		w := newTrashWorld()
		w.create("t", idOf("t"))
		if isParked {
			w.commit("t", idOf("t"), 7)
		}
		w.remove("t", true)
		w.notify(1000)
		w.stepClock(-60_000)
		w.create("t", idOf("other"))
		w.commitUnchecked("t", metadata.ZeroUUID, 500, coordinator.NoProducer)
		w.create("u", idOf("t"))
		w.wantOffsets(t, fmt.Sprintf("g( t-0=500 %s)", ofOldTopic))
	}
}

func TestTopicIDIsNotStoredInARecordThatTheLogWouldRefuse(t *testing.T) {
	w := newTrashWorld()
	w.create("t", idOf("t"))
	w.apply(offsetRecord("g", "t", 0, &offset{at: 7, metadata: strings.Repeat("m", 4000), expiresMs: -1}))
	w.config.OffsetsTopicMaxBatchSize = 4000
	w.elect()
	w.pass(storeIDsRetryMs)
	if len(w.log) != 1 {
		t.Errorf("the log has %d records, want 1", len(w.log))
	}
}
