package log

import (
	"fmt"
	"slices"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logtest"
)

const (
	mirroredEpoch = 10
	openedEpoch   = 12
)

// inEpoch gives a batch its offset and its leader epoch.
func inEpoch(b record.Batch, offset int64, epoch int32) record.Batch {
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(epoch)
	return b
}

// mirroredBatches are the first records of the source's producers 1 and 2.
func mirroredBatches() []byte {
	return slices.Concat(inEpoch(logtest.ProducerBatch(1, 0, 0, "s1"), 0, mirroredEpoch),
		inEpoch(logtest.ProducerBatch(2, 0, 0, "s2"), 1, mirroredEpoch))
}

// ownBatch is the first record of this cluster's producer 1.
func ownBatch() record.Batch { return inEpoch(logtest.ProducerBatch(1, 0, 0, "own"), 2, openedEpoch) }

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) appendFetched(l *Log, batches []byte) {
	f.t.Helper()
	_, err := l.AppendFetched(batches, openedEpoch)
	f.must(err)
}

// expectFirstRecordAt sends the first record of a producer, and checks the acknowledged offset.
func (f *fixture) expectFirstRecordAt(l *Log, producerID, want int64) {
	f.t.Helper()
	info, err := l.AppendLeader(logtest.ProducerBatch(producerID, 0, 0, "own"), openedEpoch+1, Client)
	if err != nil || info.FirstOffset != want {
		f.t.Fatalf("producer %d got the offset %d and the error %v, want the offset %d", producerID, info.FirstOffset, err, want)
	}
}

func TestALogForgetsTheSourcesProducersAtTheOpenEpoch(t *testing.T) {
	roles := map[string]func(*fixture, *Log){
		"leader": func(f *fixture, l *Log) {
			f.appendFetched(l, mirroredBatches())
			f.must(l.AssignEpoch(openedEpoch, 2))
			_, err := l.AppendLeader(logtest.ProducerBatch(1, 0, 0, "own"), openedEpoch, Client)
			f.must(err)
		},
		"follower": func(f *fixture, l *Log) {
			f.appendFetched(l, mirroredBatches())
			f.appendFetched(l, ownBatch())
		},
		"follower with one fetch": func(f *fixture, l *Log) { f.appendFetched(l, slices.Concat(mirroredBatches(), ownBatch())) },
		"snapshot before the epoch": func(f *fixture, l *Log) {
			f.appendFetched(l, mirroredBatches())
			f.must(l.Roll())
			f.appendFetched(l, ownBatch())
		},
		"snapshot after the epoch": func(f *fixture, l *Log) {
			f.appendFetched(l, slices.Concat(mirroredBatches(), ownBatch()))
			f.must(l.Roll())
		},
	}
	sequels := map[string]func(*fixture, *Log) *Log{
		"nothing": func(_ *fixture, l *Log) *Log { return l },
		"a crash": func(f *fixture, _ *Log) *Log { return f.open() },
		"a restart": func(f *fixture, l *Log) *Log {
			f.must(l.Close())
			f.opts.CleanShutdown = true
			return f.open()
		},
		"a crash without snapshots": func(f *fixture, l *Log) *Log {
			f.must(l.RemoveAllSnapshots())
			return f.open()
		},
		"a truncation within the epoch": func(f *fixture, l *Log) *Log {
			f.appendFetched(l, inEpoch(logtest.Batch("x"), 3, openedEpoch))
			f.must(l.TruncateTo(3))
			return l
		},
	}
	for role, fill := range roles {
		for sequel, follow := range sequels {
			t.Run(fmt.Sprint(role, ", then ", sequel), func(t *testing.T) {
				f := newFixture(t)
				l := f.open()
				f.must(l.NoteMirror(MirrorNote{OpenEpoch: openedEpoch}))
				fill(f, l)
				l = follow(f, l)
				f.expectFirstRecordAt(l, 1, 2) // This is a retry of the own producer.
				f.expectFirstRecordAt(l, 2, 3)
				f.expect(l, 0, "0:s1", "1:s2", "2:own", "3:own")
			})
		}
	}
}

func TestALogThatIsTruncatedBelowTheOpenEpochForgetsAgain(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.must(l.NoteMirror(MirrorNote{OpenEpoch: openedEpoch}))
	f.appendFetched(l, slices.Concat(mirroredBatches(), ownBatch()))
	f.must(l.TruncateTo(2))
	f.expectFirstRecordAt(l, 2, 2)
	f.expectFirstRecordAt(l, 1, 3)
}

func TestALogThatWasNotOpenedKeepsItsProducers(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.appendFetched(l, mirroredBatches())
	f.expectFirstRecordAt(l, 2, 1)
}
