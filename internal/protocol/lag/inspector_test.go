package lag

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/record"
)

// fakeLog has records without useful timestamps.
type fakeLog struct {
	batches []record.Batch
	reads   int
	delay   time.Duration
	err     error
	fileMs  int64 // when all files were created and written
}

func batchAt(offsets ...int64) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{BaseOffset: offsets[0]})
	for _, offset := range offsets {
		b.AppendRecord(record.Record{Offset: offset, Value: make([]byte, 1000)})
	}
	return b.Build()
}

func (f *fakeLog) Read(_ context.Context, offset int64, maxBytes int, _ bool, visit func(Batches) error) error {
	f.reads++
	time.Sleep(f.delay)
	var data []byte
	for _, b := range f.batches {
		if f.err == nil && b.LastOffset() >= offset && len(data) < maxBytes {
			data = append(data, b...)
		}
	}
	return errors.Join(f.err, visit(Batches{ReaderAt: bytes.NewReader(data), SizeBytes: int64(len(data))}))
}

func (*fakeLog) Search(context.Context, int64) (int64, int64, error) { return -1, -1, nil }

func (f *fakeLog) Written(int64) (int64, int64) { return f.fileMs, f.fileMs }

func (f *fakeLog) endingAt(end int64) *Partition {
	return &Partition{Log: f, Stable: end, HighWatermark: end}
}

func count(t *testing.T, in *Inspector, p *Partition, offset int64) Lag {
	return in.Inspect(t.Context(), []Inquiry{{p, Question{Offset: offset, Count: true}}})[0]
}

func TestCompactedGapsAreNoLag(t *testing.T) {
	p := (&fakeLog{batches: []record.Batch{batchAt(0, 1, 50), batchAt(300_000), batchAt(300_001, 300_002).Emptied()}}).endingAt(400_000)
	for offset, want := range map[int64]int64{0: 4, 2: 2, 51: 1, 300_001: 0, 300_002: 0, 400_000: 0, 500_000: 0} {
		if got := count(t, new(Inspector), p, offset); got.Records != want || got.AtMost {
			t.Errorf("offset %d: got %+v, want exactly %d records", offset, got, want)
		}
	}
}

func TestOnlyTheStartOfALongBacklogIsReadAndOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log fakeLog
		for offset := range int64(10_000) {
			log.batches = append(log.batches, batchAt(offset))
		}
		var in Inspector
		for range 10 {
			if got := count(t, &in, log.endingAt(10_000), 0); got.Records != 10_000 || !got.AtMost || log.reads > 20 {
				t.Fatalf("got %+v after %d reads, want at most 10,000 records after at most 20", got, log.reads)
			}
		}
	})
}

func TestRemoteRecordsAreReadOnceOrNotAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for end, want := range map[int64]int{1: 1, maxRemoteOffsets + 1: 0} {
			log := &fakeLog{batches: []record.Batch{batchAt(0)}}
			p := log.endingAt(end)
			p.LocalStart = end
			var in Inspector
			for minute := range int64(60) {
				if got := count(t, &in, p, 0); got.Records != end || got.WaitMs != minute*60_000 || log.reads != want {
					t.Fatalf("minute %d: got %+v after %d reads, want %d records after %d", minute, got, log.reads, end, want)
				}
				time.Sleep(time.Minute)
			}
		}
	})
}

func TestAHungDiskMakesOnlyItsOwnLagUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &fakeLog{batches: []record.Batch{batchAt(0)}, delay: 30 * time.Second}
		hung := slow.endingAt(1)
		hung.Device = "hung"
		hung.ID.Partition = 1
		inquiries := []Inquiry{{Partition: hung}, {Partition: (&fakeLog{batches: slow.batches}).endingAt(1)}}
		var in Inspector
		withinASecond(t, &in, inquiries[0]) // The read hangs before the other disk is asked.
		for _, want := range []int64{Unknown, Unknown, 1} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			got := in.Inspect(ctx, inquiries)
			cancel()
			if got[0].Records != want || got[0].Offsets != 1 || got[1].Records != 1 {
				t.Errorf("got %+v, want %d and 1 records", got, want)
			}
			time.Sleep(20 * time.Second)
		}
		if slow.reads != 1 {
			t.Errorf("got %d reads of the hung disk, want 1", slow.reads)
		}
	})
}

func TestOneUnreadableOffsetMayBeAMarker(t *testing.T) {
	p := (&fakeLog{err: errors.New("denied")}).endingAt(10)
	for offset, want := range map[int64]int64{3: 7, 9: Unknown, 10: 0} {
		if got := count(t, new(Inspector), p, offset); got.Records != want || got.AtMost != (want > 0) {
			t.Errorf("offset %d: got %+v, want at most %d records", offset, got, want)
		}
	}
}

func TestRecordsSinceTheAssignmentAreFoundWithoutTimestamps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := (&fakeLog{batches: []record.Batch{batchAt(0, 1), batchAt(2, 3, 4)}}).endingAt(5)
		q := Question{Offset: Unknown, SinceMs: time.Now().UnixMilli() + 1500, Count: true}
		var in Inspector
		for _, end := range []int64{0, 2, 2, 5} {
			in.Sample(p.ID, end)
			time.Sleep(time.Second)
		}
		if got := in.Inspect(t.Context(), []Inquiry{{p, q}})[0]; got.Records != 3 || got.WaitMs/1000 != 1 {
			t.Errorf("got %+v, want 3 records that have waited for 1 s", got)
		}
	})
}

func TestASumIsNotZeroWhileAPartIsUnknown(t *testing.T) {
	some := Lag{Offsets: 3, Records: 2, WaitMs: 1}
	for part, want := range map[Lag]Lag{{}: NotKnown(), some: some} {
		if got := Sum([]Lag{part, NotKnown()}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func withinASecond(t *testing.T, in *Inspector, inquiries ...Inquiry) Lag {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	return in.Inspect(ctx, inquiries)[0]
}

func TestAKnownRecordWaitsUntilASlowDiskShowsThatItIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var in Inspector
		count(t, &in, (&fakeLog{batches: []record.Batch{batchAt(0)}}).endingAt(1), 0)
		compacted := (&fakeLog{delay: 3 * time.Minute}).endingAt(1)
		for i, want := range []int64{1, 1, 0} {
			time.Sleep(2 * time.Minute)
			if got := withinASecond(t, &in, Inquiry{Partition: compacted}); got.Records != want {
				t.Errorf("call %d: got %+v, want %d records", i, got, want)
			}
		}
	})
}

func TestTheWaitSurvivesACopyOfTheLog(t *testing.T) {
	const hourMs = 3_600_000
	log := &fakeLog{batches: []record.Batch{batchAt(0)}, fileMs: time.Now().UnixMilli()}
	q := Inquiry{log.endingAt(1), Question{SinceMs: log.fileMs - hourMs}}
	if got := new(Inspector).Inspect(t.Context(), []Inquiry{q})[0]; got.WaitMs < hourMs {
		t.Errorf("got %+v, want the hour for which the group has stood still", got)
	}
}

// futureLog has a first record whose timestamp matches every search.
type futureLog struct{ *fakeLog }

func (futureLog) Search(_ context.Context, ms int64) (int64, int64, error) { return 0, ms, nil }

func TestAFutureTimestampDoesNotMakeARecordYoungerThanTheAssignment(t *testing.T) {
	assignedMs := time.Now().UnixMilli() - 600_000
	for fileMs, want := range map[int64]int64{assignedMs - 60_000: 0, assignedMs + 60_000: 1} {
		p := &Partition{Log: futureLog{&fakeLog{batches: []record.Batch{batchAt(0)}, fileMs: fileMs}}, Stable: 1, HighWatermark: 1}
		if got := new(Inspector).Inspect(t.Context(), []Inquiry{{p, Question{Unknown, assignedMs, true}}})[0]; got.Records != want {
			t.Errorf("written %d ms after the assignment: got %+v, want %d records", fileMs-assignedMs, got, want)
		}
	}
}

func TestAForeignLeaderIsSearchedAsFarAsTheTimeAllows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			delay     time.Duration
			end, want int64
		}{{0, 2 * maxRemoteOffsets, 0}, {time.Minute, 5, 5}} {
			p := (&fakeLog{batches: []record.Batch{batchAt(0, c.end-1).Emptied()}, delay: c.delay}).endingAt(c.end)
			p.LocalStart = c.end
			p.foreign = true
			if got := withinASecond(t, new(Inspector), Inquiry{Partition: p}); got.Records != c.want || got.AtMost != (c.want > 0) {
				t.Errorf("%+v: got %+v", c, got)
			}
			time.Sleep(c.delay)
		}
	})
}

func TestOnlyAFewLargeCallsRunAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var in Inspector
		hung := Inquiry{Partition: (&fakeLog{delay: time.Hour}).endingAt(1)}
		ctx, cancel := context.WithCancel(t.Context())
		for range maxLargeCalls {
			go in.Inspect(ctx, slices.Repeat([]Inquiry{hung}, manyInquiries+1))
		}
		synctest.Wait()
		atEnd := slices.Repeat([]Inquiry{{hung.Partition, Question{Offset: 1}}}, manyInquiries+1)
		small := withinASecond(t, &in, atEnd[0])
		large := withinASecond(t, &in, atEnd...)
		cancel()
		later := withinASecond(t, &in, atEnd...)
		if small.Records != 0 || large.Records != Unknown || large.Offsets != 0 || later.Records != 0 {
			t.Errorf("got %+v, %+v and %+v, want only the records of the second to be unknown", small, large, later)
		}
		time.Sleep(time.Hour)
	})
}

func FuzzQuestionsAndBatches(f *testing.F) {
	f.Add(make([]byte, 17), []byte(batchAt(0, 5)))
	f.Add(slices.Repeat([]byte{0x80}, 34), []byte{1})
	f.Fuzz(func(t *testing.T, field, data []byte) {
		var tags kmsg.Tags
		tags.Set(lagTag, field)
		p := (&fakeLog{batches: []record.Batch{batchAt(0, 5)}}).endingAt(6)
		for _, q := range Get[Question](&tags, 10) {
			if got := new(Inspector).Inspect(t.Context(), []Inquiry{{p, q}})[0]; got.Records < 0 || got.Records > 2 {
				t.Errorf("%+v: got %+v, want 0 to 2 records", q, got)
			}
		}
		counted := tally{next: 1}
		err := counted.add(Batches{ReaderAt: bytes.NewReader(data), SizeBytes: int64(len(data))}, 100)
		if counted.next < 1 || counted.records < 0 {
			t.Errorf("got %+v and %v, want a tally that has not gone back", counted, err)
		}
	})
}
