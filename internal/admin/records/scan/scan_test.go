package scan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/record"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func open(t *testing.T, c *fakeCluster, o Options, s Selection) (*Topic, []Range) {
	t.Helper()
	topic, err := Open(t.Context(), c, "t", o)
	kit.Must(t, err)
	ranges, err := topic.Ranges(t.Context(), s)
	kit.Must(t, err)
	return topic, ranges
}

func into(got *[]written) func(*Record) error {
	return func(r *Record) error {
		*got = append(*got, seen(r))
		return nil
	}
}

// merged is the naive version of a scan.
func merged(c *fakeCluster, o Options, backward bool) (all []written) {
	var lists [][]written
	for _, l := range c.logs {
		var list []written
		for _, w := range l.written {
			shown := *w
			shown.aborted = w.aborted && w.offset < l.stable
			if w.offset >= l.start && (o.Keep == nil || o.Keep(w.timestamp)) && (o.Uncommitted || !w.aborted && w.offset < l.stable) {
				list = append(list, shown)
			}
		}
		if backward {
			slices.Reverse(list)
		}
		lists = append(lists, list)
	}
	for {
		best := -1
		for p, list := range lists {
			if len(list) > 0 && (best < 0 || list[0].timestamp < lists[best][0].timestamp != backward) {
				best = p
			}
		}
		if best < 0 {
			return all
		}
		all = append(all, lists[best][0])
		lists[best] = lists[best][1:]
	}
}

func wantSame(t *testing.T, what string, got, want []written) {
	t.Helper()
	same := 0
	for same < min(len(got), len(want)) && got[same] == want[same] {
		same++
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%s: got %d records, want %d; after %d equal ones got %v, want %v", what, len(got), len(want), same,
			got[same:min(same+1, len(got))], want[same:min(same+1, len(want))])
	}
}

// randomCluster also throttles fetches, and moves leaders.
func randomCluster(random *rand.Rand) *fakeCluster {
	c := newCluster(1 + random.IntN(7))
	for p := range c.logs {
		c.fillAtRandom(p, random)
	}
	random = rand.New(rand.NewPCG(random.Uint64(), 0)) // Early fetches run beside the test.
	c.spoil = func(resp *kmsg.FetchResponse) {
		switch random.IntN(30) {
		case 0:
			*resp = kmsg.FetchResponse{ThrottleMillis: 60_000}
		case 1:
			c.logs[random.IntN(len(c.logs))].leader = random.Int32N(3)
		}
	}
	return c
}

func TestPagesInBothDirectionsHaveEachRecordOnceInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for seed := range kit.Seeds(kit.Size(60, 2000)) {
			random := rand.New(rand.NewPCG(seed, 0))
			c := randomCluster(random)
			var s Selection
			if random.IntN(3) == 0 {
				s = Selection{From: time.UnixMilli(1100), To: time.UnixMilli(1300)}
			}
			var left int64
			o := Options{Uncommitted: random.IntN(3) == 0, MemoryBytes: 1 << (10 + random.IntN(16)), Keep: s.Includes}
			o.ReadAhead = seed%2 == 0
			o.Progress = func(offsets int64) { left -= offsets }
			topic, ranges := open(t, c, o, s)
			for _, backward := range []bool{false, true} {
				var got []written
				for _, r := range ranges {
					left += r.Len()
				}
				for rest := ranges; len(rest) > 0; {
					var err error
					rest, err = topic.merge(t.Context(), rest, backward, func(r *Record) error {
						got = append(got, seen(r))
						if random.IntN(200) == 0 {
							return ErrStop
						}
						return nil
					})
					if err != nil {
						t.Fatalf("seed %d: %v", seed, err)
					}
				}
				wantSame(t, fmt.Sprintf("seed %d, backward %v", seed, backward), got, merged(c, o, backward))
				if left != 0 {
					t.Fatalf("seed %d: the progress lacks %d offsets", seed, left)
				}
			}
		}
	})
}

func TestBatchesHaveAllCommittedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for seed := range kit.Seeds(kit.Size(30, 1000)) {
			c := randomCluster(rand.New(rand.NewPCG(seed, 0)))
			topic, ranges := open(t, c, Options{}, Selection{})
			var got []written
			kit.Must(t, topic.Batches(t.Context(), ranges, func(in Range, b record.Batch) error {
				for r := range b.Records() {
					if in.From <= r.Offset && r.Offset < in.To {
						got = append(got, seen(&Record{Record: r, Partition: in.Partition}))
					}
				}
				return nil
			}))
			want := merged(c, Options{}, false)
			byPartition := func(a, b written) int { return int(a.partition - b.partition) }
			slices.SortStableFunc(got, byPartition)
			slices.SortStableFunc(want, byPartition)
			wantSame(t, fmt.Sprint("seed ", seed), got, want)
		}
	})
}

// filled returns a cluster whose partitions take turns in time, with one record in each batch.
func filled(partitions, batches, valueBytes int) *fakeCluster {
	c := newCluster(partitions)
	for i := range partitions * batches {
		c.write(i%partitions, record.BuilderOptions{}, valueBytes, int64(i))
	}
	return c
}

func TestTheLastRecordsCostFewFetches(t *testing.T) {
	gap := filled(1, 5000, 100)
	gap.logs[0].end += 1_000_000_000
	gap.write(0, record.BuilderOptions{}, 100, 9000)
	for c, limit := range map[*fakeCluster]int{gap: 100, filled(1000, 40, 10): 12} {
		topic, ranges := open(t, c, Options{}, Selection{})
		last, err := topic.Last(t.Context(), ranges, 20, func(*Record) (bool, error) { return true, nil })
		kit.Must(t, err)
		var got []written
		_, err = topic.Forward(t.Context(), last, into(&got))
		kit.Must(t, err)
		all := merged(c, Options{}, false)
		wantSame(t, "the last 20", got, all[len(all)-20:])
		if c.fetches > limit {
			t.Errorf("%d partitions took %d fetches, want at most %d", len(c.logs), c.fetches, limit)
		}
	}
}

func TestAMergeOfLargeBatchesStaysWithinItsMemory(t *testing.T) {
	c := filled(100, 2, 300<<10)
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	topic, ranges := open(t, c, Options{MemoryBytes: 2 << 20}, Selection{})
	before := heap()
	_, err := topic.Forward(t.Context(), ranges, func(r *Record) error {
		if r.Timestamp%50 == 0 && heap()-before > 5<<20 {
			return fmt.Errorf("the scan holds %d bytes, want about 2 MiB", heap()-before)
		}
		return nil
	})
	kit.Must(t, err)
}

func TestRecordsAreNeverLeftOutInSilence(t *testing.T) {
	for want, fault := range map[string]struct {
		cause func(c *fakeCluster)
		read  int
	}{
		"offsets 0 to 3 of partition 0 were deleted": {func(c *fakeCluster) { c.logs[0].start = 4 }, 296},
		"remote store may be slow":                   {func(c *fakeCluster) { c.logs[0].localStart = 4 }, 290},
		"now ends at offset 6":                       {func(c *fakeCluster) { c.logs[0].stable = 6 }, 296},
		"at offset 7: record batch is corrupt":       {func(c *fakeCluster) { c.logs[0].batches[7][70]++ }, 297},
		"no broker leads":                            {func(c *fakeCluster) { c.logs[0].leader = -1 }, 290},
		"broker 1, does not answer":                  {func(c *fakeCluster) { c.silent[1] = true }, 200},
		"deleted and created again":                  {func(c *fakeCluster) { c.id++ }, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := filled(30, 10, 10)
			var skipped error
			strict, ranges := open(t, c, Options{}, Selection{})
			lenient, _ := open(t, c, Options{Skip: func(err error) { skipped = err }}, Selection{})
			fault.cause(c)
			var got []written
			began := time.Now()
			_, err := lenient.Forward(t.Context(), ranges, into(&got))
			err = errors.Join(err, skipped)
			if len(got) != fault.read || !strings.Contains(fmt.Sprint(err), want) || time.Since(began) > 2*time.Minute {
				t.Errorf("got %d records and %v after %v, want %d and %q", len(got), err, time.Since(began), fault.read, want)
			}
			if _, err := strict.Forward(t.Context(), ranges, into(&got)); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("without Skip got %v, want %q", err, want)
			}
		})
	}
}

func TestOldMessageFormatsAreRead(t *testing.T) {
	const start = 1 << 40
	c := newCluster(1)
	c.logs[0] = &fakeLog{start: start, stable: start + 2, end: start + 2}
	c.spoil = func(resp *kmsg.FetchResponse) {
		set := record.MessageFormat{}.Append(nil, &record.Record{Offset: start, Value: []byte("a")})
		set = record.MessageFormat{Magic: 1}.Append(set, &record.Record{Offset: start + 1, Timestamp: 7})
		resp.Topics[0].Partitions[0].RecordBatches = set
	}
	topic, ranges := open(t, c, Options{}, Selection{})
	var got []written
	_, err := topic.Forward(t.Context(), ranges, into(&got))
	kit.Must(t, err)
	wantSame(t, "formats 0 and 1", got, []written{{0, start, -1, "true 61 1 []", false}, {0, start + 1, 7, "true  0 []", false}})
}

func TestRangesAskTheSuccessorOfASilentLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := filled(1, 3, 1)
		topic, want := open(t, c, Options{}, Selection{})
		c.silent[0] = true
		c.logs[0].leader = 1
		if got, err := topic.Ranges(t.Context(), Selection{}); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	})
}

func TestAScanWaitsForAQuotaAndSaysSoOnce(t *testing.T) {
	for _, isWithheld := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := filled(1, 10, 40<<10)
			var mutedUntil time.Time
			c.delay = func(int32) time.Duration { return time.Until(mutedUntil) }
			c.spoil = func(resp *kmsg.FetchResponse) {
				resp.ThrottleMillis = 600_000
				if isWithheld && c.fetches < 100 {
					*resp = kmsg.FetchResponse{ThrottleMillis: 1000}
				} else if isWithheld {
					resp.ThrottleMillis = 0
				}
				mutedUntil = time.Now().Add(time.Duration(resp.ThrottleMillis) * time.Millisecond)
			}
			var told []error
			topic, ranges := open(t, c, Options{ReadAhead: true, Waiting: func(err error) { told = append(told, err) }}, Selection{})
			var got []written
			_, err := topic.Forward(t.Context(), ranges, into(&got))
			if err != nil || len(got) != 10 || len(told) != 1 || !strings.Contains(told[0].Error(), "quota") {
				t.Errorf("got %d records, %v and the reports %v, want 10 records and one report of the quota", len(got), err, told)
			}
		})
	}
}

func TestTheWaitForAQuotaIsNoWaitForALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := filled(1, 3, 1)
		topic, ranges := open(t, c, Options{}, Selection{})
		c.logs[0].leader = 1
		c.spoil = func(resp *kmsg.FetchResponse) {
			if c.fetches == 2 {
				*resp = kmsg.FetchResponse{ThrottleMillis: 60_000}
				c.logs[0].leader = 2
			}
		}
		var got []written
		_, err := topic.Forward(t.Context(), ranges, into(&got))
		kit.Must(t, err)
		wantSame(t, "after two new leaders", got, merged(c, Options{}, false))
	})
}
