package log

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// firstAtOrAfterIn is the brute-force search. times has the timestamp of each offset.
func firstAtOrAfterIn(times []int64, from, ts int64) int64 {
	if i := slices.IndexFunc(times[from:], func(t int64) bool { return t >= ts }); i >= 0 {
		return from + int64(i)
	}
	return -1
}

// The timestamps come in long runs of equal values, with steps forwards and backwards. Between the
// searches, the log is rolled, truncated and restarted.
func TestSearchByTimeAgreesWithBruteForce(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(60, 1000)) {
		rnd := rand.New(rand.NewPCG(seed, 7))
		f := newFixture(t)
		f.opts.Config.IndexIntervalBytes = rnd.IntN(400)
		l := f.open()
		var times []int64
		now := int64(100)
		for range 20 {
			for range rnd.IntN(15) {
				b := record.NewBuilder(record.BuilderOptions{})
				for range 1 + rnd.IntN(3) {
					if rnd.IntN(8) == 0 {
						now = max(now+rnd.Int64N(12)-5, 1)
					}
					b.Append(now, nil, nil)
					times = append(times, now)
				}
				f.append(l, b.Build())
			}
			switch rnd.IntN(8) {
			case 0:
				kit.Must(t, l.Roll())
			case 1, 2:
				kit.Must(t, l.TruncateTo(max(l.EndOffset()-rnd.Int64N(30), l.StartOffset())))
				times = times[:l.EndOffset()]
			case 3:
				l.SetHighWatermark(l.EndOffset() / 2)
				kit.MustGet(l.DeleteRecordsBefore(rnd.Int64N(l.HighWatermark() + 1)))
			case 4:
				f.opts.CleanShutdown, f.opts.LogStartOffset = rnd.IntN(2) == 0, l.StartOffset()
				kit.Must(t, l.Close())
				l = f.open()
			}
			if len(times) > 0 {
				compareSearches(t, l, times, seed)
			}
		}
	}
}

func compareSearches(t *testing.T, l *Log, times []int64, seed uint64) {
	t.Helper()
	largest := slices.Max(times)
	for ts := slices.Min(times) - 1; ts <= largest+1; ts++ {
		got, _, _, err := l.OffsetForTimestamp(ts)
		if want := firstAtOrAfterIn(times, l.StartOffset(), ts); got != want || err != nil {
			t.Fatalf("seed %d: time %d is at offset %d, %v; want %d in %v", seed, ts, got, err, want, times)
		}
	}
	if l.StartOffset() > 0 {
		return // The largest timestamp of a segment may be that of a deleted record.
	}
	got, _, _, err := l.MaxTimestampOffset()
	if want := firstAtOrAfterIn(times, 0, largest); got != want || err != nil {
		t.Fatalf("seed %d: the largest time is at offset %d, %v; want %d in %v", seed, got, err, want, times)
	}
}

// withRuns returns a log with n batches of each of the given times, and the time of each offset.
func withRuns(f *fixture, n, valueBytes int, runs ...int64) (l *Log, times []int64) {
	l = f.open()
	for _, ts := range runs {
		for range n {
			f.append(l, logtest.BatchAt(ts, strings.Repeat("x", valueBytes)))
			times = append(times, ts)
		}
	}
	return l, times
}

func TestRunsOfEqualTimestampsAreNotRead(t *testing.T) {
	f := newFixture(t)
	disk := f.faulty()
	l, _ := withRuns(f, 300, 5000, 100, 200, 150)
	f.append(l, logtest.BatchAt(300, "x"))
	f.append(l, logtest.BatchAt(400, "x")) // This batch is in no index yet.
	reads := 0
	disk.Hook = func(op vfs.Op, _ string) error {
		if op == vfs.OpRead {
			reads++
		}
		return nil
	}
	expect := func(what string, got, want int64, err error) {
		t.Helper()
		if got != want || err != nil || reads > 12 {
			t.Errorf("%s: got offset %d and %v after %d reads, want %d after at most 12", what, got, err, reads, want)
		}
		reads = 0
	}
	for ts, want := range map[int64]int64{100: 0, 150: 300, 200: 300, 250: 900, 300: 900, 350: 901, 400: 901, 401: -1} {
		got, _, _, err := l.OffsetForTimestamp(ts)
		expect("a search by time", got, want, err)
	}
	got, _, _, err := l.MaxTimestampOffset()
	expect("the largest time", got, 901, err)
}

func TestNoFlippedBitInAnIndexMisleadsASearchByTime(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.IndexIntervalBytes = 100
	l, times := withRuns(f, 4, 1, 16, 20, 18, 22, 28)
	kit.Must(t, l.Close())
	f.opts.CleanShutdown = true
	for _, suffix := range []string{logfile.IndexSuffix, logfile.TimeIndexSuffix} {
		path := logfile.SegmentPath(f.opts.Dir, 0, suffix)
		intact := kit.MustGet(logio.ReadFile(f.fs, path))
		for bit := range 8 * len(intact) {
			logtest.Flip(t, f.fs, path, int64(bit/8), bit%8)
			l := f.open()
			compareSearches(t, l, times, uint64(bit))
			l.Maintenance().Abandon()
			kit.Must(t, vfs.WriteFile(f.fs, path, intact, vfs.Synced))
		}
	}
}

// With flush.messages=1, the indexes have entries for batches that readers cannot see yet.
func TestSearchByTimeIgnoresBatchesThatWaitForTheirFlush(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.IndexIntervalBytes, f.opts.Config.FlushMessages = 0, 1
	disk := f.faulty()
	l, times := withRuns(f, 3, 1, 10)
	l.OnFlushed(func() {})
	release := make(chan struct{})
	disk.Hook = func(op vfs.Op, name string) error {
		if op == vfs.OpSync && strings.HasSuffix(name, logfile.LogSuffix) {
			<-release
		}
		return nil
	}
	for _, ts := range []int64{30, 40} {
		f.append(l, logtest.BatchAt(ts, "x"))
		times = append(times, ts)
	}
	for _, ts := range []int64{20, 40} {
		if got, _, _, err := l.OffsetForTimestamp(ts); got != -1 || err != nil {
			t.Errorf("time %d is at offset %d, %v; want none", ts, got, err)
		}
	}
	close(release)
	l.FlushPending()
	compareSearches(t, l, times, 0)
}
