package replica

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logtest"
)

// mirrorHost is a fixture with a Manager.
type mirrorHost interface {
	publish(records ...metadata.Record)
	partition(topic string, index int32) *Partition
}

// mirroredTopic is the topic t with one replica, whose state the test changes like a controller.
type mirroredTopic struct {
	mirrorHost
	t     *testing.T
	state metadata.Mirrored
	epoch int32
}

// enter begins a leader epoch with the topic's present state.
func (m *mirroredTopic) enter(epoch int32) *Partition {
	m.epoch = epoch
	p := place("t", 0, node, node)
	p.LeaderEpoch = epoch
	p.PartitionEpoch = epoch
	m.publish(setting("t", config.MirrorKey, m.state.String()), p)
	return m.partition("t", 0)
}

// newReversedTopic returns a topic with four records of its own in epoch 0. Its state is that of a
// reverse with the cut 3, but is not published yet.
func newReversedTopic(t *testing.T) *mirroredTopic {
	m := &mirroredTopic{mirrorHost: newFixture(t), t: t}
	m.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node))
	for _, value := range []string{"a", "b", "c", "second history"} {
		if err := m.write(value); err != nil {
			t.Fatal(err)
		}
	}
	m.state = metadata.Mirrored{Mirror: "m", State: metadata.MirrorFollowing, First: 100, Cuts: []int64{3}}
	return m
}

func (m *mirroredTopic) write(value string) error {
	_, err := m.partition("t", 0).Append(batch(value), AcksAll, NoEpoch, log.Client)
	return err
}

func (m *mirroredTopic) copy(b record.Batch, offset int64) {
	m.t.Helper()
	b.SetBaseOffset(offset)
	target, _ := m.partition("t", 0).AsMirrorTarget(m.epoch)
	if err := target.Append(b); err != nil {
		m.t.Fatal(err)
	}
}

func (m *mirroredTopic) stop() *Partition {
	m.state.State = metadata.MirrorStopped
	m.state.Stop = m.epoch + 1
	return m.enter(m.state.Stop)
}

func (m *mirroredTopic) open() *Partition {
	m.state.State = metadata.MirrorOpen
	m.state.Open = m.epoch + 1
	return m.enter(m.state.Open)
}

func TestAnEpochOfTheSourceEndsAtTheCut(t *testing.T) {
	const sourceEpoch = 7
	m := newReversedTopic(t)
	expect := func(when string, asked int32, want int64) {
		t.Helper()
		got, err := m.partition("t", 0).EndOffsetForEpoch(asked, NoEpoch)
		if err != nil || got.Epoch != asked || got.EndOffset != want {
			t.Errorf("%s, epoch %d has the end %+v and the error %v, want the offset %d", when, asked, got, err, want)
		}
	}
	m.enter(100)
	m.copy(batch("d", "e"), 3)
	expect("while the topic follows", sourceEpoch, 5)
	m.stop()
	m.open()
	if err := m.write("own"); err != nil {
		t.Fatal(err)
	}
	expect("when the topic is open", sourceEpoch, 5)
	expect("for the topic's own epoch before the reverse", 0, 3)
	if got, _ := m.partition("t", 0).EndOffsetForEpoch(99, NoEpoch); got != (EpochEnd{0, 3}) {
		t.Errorf("a follower that asks for the epoch before the first one gets %+v, want epoch 0 and offset 3", got)
	}
}

func TestOnlyAnOpenTopicTakesRecordsAndHasNoTransactionOfTheSource(t *testing.T) {
	m := newReversedTopic(t)
	target, _ := m.enter(100).AsMirrorTarget(100)
	m.copy(logtest.TxnBatch(5, 0, 0, "undecided"), 3)
	if err := m.write("early"); !errors.Is(err, ErrMirrored) {
		t.Errorf("a write to a following topic has the error %v, want %v", err, ErrMirrored)
	}
	l := m.stop().Log()
	if l.EndOffset() != 5 || l.LastStableOffset() != 5 {
		t.Errorf("the stopped log is stable up to %d of %d, want a marker at offset 4", l.LastStableOffset(), l.EndOffset())
	}
	late := record.Batch(batch("late"))
	late.SetBaseOffset(5)
	if target.Append(late) == nil {
		t.Error("a stopped topic takes a batch of the mirror")
	}
	if err := m.write("early"); !errors.Is(err, ErrMirrored) {
		t.Errorf("a write to a stopped topic has the error %v, want %v", err, ErrMirrored)
	}
	m.open()
	if err := m.write("own"); err != nil {
		t.Errorf("a write to an open topic fails: %v", err)
	}
}

func TestATopicThatStopsOnAFullDiskServesOnceThereIsSpace(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		m := &mirroredTopic{mirrorHost: d, t: d.t}
		m.state = metadata.Mirrored{Mirror: "m", State: metadata.MirrorFollowing, Own: -1, First: 100}
		d.topic("t", 1)
		m.enter(100)
		m.copy(logtest.TxnBatch(5, 0, 0, "undecided"), 0)
		again := d.lacks(syscall.ENOSPC, takesRoom)
		m.stop()
		m.open()
		time.Sleep(5 * time.Second) // simulated time, during which all retries fail
		wantErr(d.t, "a write before the transaction is aborted", m.write("early"), ErrStorage)
		again()
		time.Sleep(3 * time.Second)
		if err := m.write("own"); err != nil {
			d.t.Fatalf("a write fails although the disk has room again: %v", err)
		}
		if l := m.partition("t", 0).Log(); l.LastStableOffset() != 3 {
			d.t.Errorf("the log is stable up to offset %d of %d, want 3", l.LastStableOffset(), l.EndOffset())
		}
	})
}

func TestARaisedTombstoneRetentionCountsOnlyAfterTheCopyHasCaughtUp(t *testing.T) {
	m := newReversedTopic(t)
	target, _ := m.enter(100).AsMirrorTarget(100)
	m.state.KeptMs = 5
	m.state.KeptUntilMs = 1000
	m.publish(setting("t", config.MirrorKey, m.state.String()))
	at, err := target.Position()
	if err != nil {
		t.Fatal(err)
	}
	for caughtUpMs, want := range map[int64]int64{999: 5, 1001: at.Config.DeleteRetentionMs} {
		if got := at.TombstonesKeptMs(caughtUpMs); got != want {
			t.Errorf("since the time %d tombstones were kept for %d ms, want %d", caughtUpMs, got, want)
		}
	}
}

func TestTheProducersOfASourceAreNoSignOfLostMetadata(t *testing.T) {
	m := newReversedTopic(t)
	p := m.enter(100)
	b := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: 5000}})
	b.Append(time.Now().UnixMilli(), nil, nil)
	m.copy(b.Build(), 3)
	if next := p.manager.unknownProducerIDs(0); next != 0 {
		t.Errorf("the broker reports the producer ids below %d as its cluster's", next)
	}
}
