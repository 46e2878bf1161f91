package backup

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
	"gregor/test/kit"
)

// save writes one backup. Its last three arguments are the current leader epoch, the leader epoch
// of the log's records, and the log end offset, which is also the committed offset.
func save(t *testing.T, w *Writer, at time.Time, epoch, since int32, offset int64) error {
	f := fileAt(at, epoch, offset)
	f.Broker = w.o.Broker
	f.Logs[0].Copied = offset
	f.Shards[0].End = offset
	f.Logs[0].Lineage = catalog.Lineage{Epochs: []logfile.EpochStart{{Epoch: since}}, End: offset}
	f.Shards[0].Lineage = f.Logs[0].Lineage
	w.o.Observe = func(context.Context) *Observation { return observationOf(f) }
	return w.write(t.Context())
}

func newBucket() (*storetest.Memory, *layout.Bucket) {
	store := storetest.NewMemory()
	return store, layout.New(store, layout.Options{})
}

func readAt(t *testing.T, store objstore.Store, at time.Time) (*Backup, error) {
	_, clusters, err := Read(t.Context(), store, "")
	kit.Must(t, err)
	return ReadAt(t.Context(), store, "", clusters, at)
}

func wantOffsetAt(t *testing.T, store objstore.Store, at time.Time, want int64) {
	t.Helper()
	b, err := readAt(t, store, at)
	kit.Must(t, err)
	wantOffset(t, "at "+TimeText(at), b, want)
}

func lossesIn(t *testing.T, store objstore.Store) []*Loss {
	b, _, err := Read(t.Context(), store, "")
	kit.Must(t, err)
	return b.Topics[metadata.UUID(orders.ID)].Losses
}

func TestOnlyAChangeMakesAGeneration(t *testing.T) {
	store, bucket := newBucket()
	w := writerOf(bucket, 1, 1)
	for minute, offset := range []int64{10, 10, 10, 20, 20} {
		kit.Must(t, save(t, w, noon.Add(time.Duration(minute)*time.Minute), 0, 0, offset))
	}
	if keys := store.Keys(generationsFolder); len(keys) != 2 {
		t.Errorf("the generations are %q, want two", keys)
	}
	wantOffsetAt(t, store, noon.Add(3*time.Minute-time.Millisecond), 10)
	wantOffsetAt(t, store, noon.Add(3*time.Minute), 20)
}

func TestANewLeaderRecordsWhatItLacks(t *testing.T) {
	for name, c := range map[string]struct {
		broker, epoch, since int32
		offset               int64
		clock                time.Duration
		losses               int
	}{
		"a clean election":             {2, 6, 5, 100, time.Minute, 0},
		"an empty disk":                {1, 6, 6, 0, time.Minute, 1},
		"a shorter replica":            {2, 6, 5, 99, time.Minute, 1},
		"the offsets are filled again": {2, 6, 6, 500, time.Minute, 1},
		"older directories":            {1, 3, 3, 50, time.Minute, 1},
		"its clock is behind":          {2, 6, 6, 0, -time.Minute, 1},
	} {
		t.Run(name, func(t *testing.T) {
			store, bucket := newBucket()
			kit.Must(t, save(t, writerOf(bucket, 1, 1), noon, 5, 5, 100))
			kit.Must(t, save(t, writerOf(bucket, 1, c.broker), noon.Add(c.clock), c.epoch, c.since, c.offset))
			losses := lossesIn(t, store)
			if len(losses) != c.losses {
				t.Fatalf("the backup has %d losses, want %d", len(losses), c.losses)
			}
			for _, loss := range losses {
				if !loss.HasRecordsOf(orders.ID) || len(loss.Offsets) != 1 {
					t.Errorf("the loss is %+v, want the records and the offsets", loss)
				}
				wantOffsetAt(t, store, loss.Before, 100)
			}
		})
	}
}

func TestALeaderThatIsCutOffRecordsNoLoss(t *testing.T) {
	store, bucket := newBucket()
	stale := writerOf(bucket, 1, 1)
	later := time.Now().Add(time.Minute)
	kit.Must(t, save(t, writerOf(bucket, 1, 2), later, 6, 5, 200))
	kit.Must(t, save(t, stale, later, 5, 5, 100))
	if losses := lossesIn(t, store); len(losses) > 0 {
		t.Errorf("the backup has the loss %+v", losses[0])
	}
}

// A leader finds that it lacks records that the previous backup had. The backup must record this
// loss, even if the broker stops after any one of its requests to the store. The previous backup
// comes from a release that kept only the latest backup file.
func TestALossIsRecordedWhereverTheBrokerStops(t *testing.T) {
	for _, broker := range []int32{0, 1} {
		for requests, isDone := 0, false; !isDone; requests++ {
			store, bucket := newBucket()
			w := writerOf(bucket, 1, broker)
			putOld := func(f *File) {
				content, err := f.Encode()
				kit.Must(t, err)
				kit.Must(t, w.put(t.Context(), w.o.Cluster().Key("", fileName(0)), content))
			}
			putOld(fileAt(noon, 5, 100))
			left := requests
			store.SetFaults(func(storetest.Request) (fault storetest.Fault) {
				left--
				if left < 0 {
					fault.Err = storetest.ErrDown
				}
				return fault
			})
			isDone = save(t, w, noon.Add(time.Minute), 6, 6, 0) == nil
			store.SetFaults(nil)
			kit.Must(t, save(t, writerOf(bucket, 1, broker), noon.Add(2*time.Minute), 7, 6, 0))
			putOld(fileAt(noon.Add(time.Hour), 8, 0))
			losses := lossesIn(t, store)
			if len(losses) == 0 {
				t.Fatalf("broker %d stops after %d requests, and no loss is recorded", broker, requests)
			}
			wantOffsetAt(t, store, losses[0].Before, 100)
		}
	}
}

func TestGenerationsAreBoundedAndTheOneBeforeALossStays(t *testing.T) {
	store, bucket := newBucket()
	w := writerOf(bucket, 1, 1)
	kit.Must(t, save(t, w, noon, 5, 5, 100))
	kit.Must(t, save(t, writerOf(bucket, 1, 2), noon.Add(time.Minute), 6, 6, 0))
	for i := range int64(200) {
		kit.Must(t, save(t, w, noon.Add(time.Duration(i+1)*6*time.Hour), 7, 6, 1000+i))
	}
	if keys := store.Keys(generationsFolder); len(keys) > keptHours+keptDays+thinAfter {
		t.Errorf("the store has %d generations", len(keys))
	}
	wantOffsetAt(t, store, noon, 100)
}

func TestNeitherAWrongClockNorAFloodPushesOutEarlierGenerations(t *testing.T) {
	store, bucket := newBucket()
	w := writerOf(bucket, 1, 1)
	kit.Must(t, save(t, w, noon, 0, 0, 1))
	kit.Must(t, save(t, w, noon.Add(time.Hour), 0, 0, 2))
	for i := range 200 {
		years := 20 - i%2*40
		kit.Must(t, save(t, w, noon.AddDate(years, 0, 0).Add(time.Duration(i)*time.Second), 0, 0, int64(10+i)))
	}
	wantOffsetAt(t, store, noon, 1)
	wantOffsetAt(t, store, noon.Add(2*time.Hour), 2)
}

func TestADamagedGenerationIsNamed(t *testing.T) {
	store, bucket := newBucket()
	w := writerOf(bucket, 1, 1)
	kit.Must(t, save(t, w, noon, 0, 0, 10))
	kit.Must(t, save(t, w, noon.Add(time.Minute), 0, 0, 20))
	keys := store.Keys(generationsFolder)
	other, _ := store.Bytes(keys[1])
	kit.Must(t, store.Put(t.Context(), keys[0], bytes.NewReader(other), -1))
	_, err := readAt(t, store, noon)
	if !errors.Is(err, ErrUnreadable) || !strings.Contains(err.Error(), keys[0]) {
		t.Errorf("a generation with the content of another one gives %v", err)
	}

	kit.Must(t, store.Put(t.Context(), w.key, strings.NewReader("damaged"), -1))
	b, _, err := Read(t.Context(), store, "")
	if err != nil || len(b.Unreadable) != 1 {
		t.Fatalf("with a damaged latest file the backup is %+v, %v", b, err)
	}
	wantOffset(t, "from the newest generation", b, 20)
}

func TestTopicsInheritTheLongestRetentionOfAnyBroker(t *testing.T) {
	var c Cluster
	for i, retention := range []string{"5", "-1", "7"} {
		f := fileAt(noon, int32(i), 10)
		f.TopicDefaults = map[string]string{"retention.ms": retention}
		c.Files = append(c.Files, f)
	}
	if got := Merge([]*Cluster{&c}).Topics[metadata.UUID(orders.ID)].Defaults["retention.ms"]; got != "-1" {
		t.Errorf("the default is %q, want -1", got)
	}
}

func TestALossOfTheShareStateAloneIsFound(t *testing.T) {
	state := ID{1: 7}
	saved := &File{Logs: []Log{{Topic: state, At: noon, End: 5}}}
	for end, isLost := range map[int64]bool{4: true, 5: false} {
		now := &Observation{
			ShareStateTopic: state, File: File{Logs: []Log{{Topic: state, LeaderEpoch: 1, Lineage: catalog.Lineage{End: end}}}},
		}
		loss := findLoss([]*File{saved}, now, noon)
		if (loss != nil && loss.ShareState) != isLost {
			t.Errorf("a log that ends at %d gives the loss %+v", end, loss)
		}
	}
}

// Group settings disappear because the metadata was rebuilt or restored from an older copy. The
// backup must record that as data loss, even on a broker that leads no partition. It is no loss if
// a user has removed the settings.
func TestSettingsThatVanishWithTheMetadataAreALoss(t *testing.T) {
	for name, c := range map[string]struct {
		offset   int64
		restarts bool
		losses   int
	}{
		"a user has removed them":    {101, true, 0},
		"older metadata is put back": {99, true, 1},
		"the metadata is rebuilt":    {1e9, false, 1},
	} {
		store, bucket := newBucket()
		w := writerOf(bucket, 1, 1)
		for _, f := range []*File{
			{At: noon, MetadataOffset: 100, GroupSettings: map[string]map[string]string{"g": {"share.isolation.level": "read_committed"}}},
			{At: noon.Add(time.Minute), MetadataOffset: c.offset},
		} {
			if c.restarts {
				w = writerOf(bucket, 1, 1)
			}
			f.Broker = 1
			f.Topics = []Topic{orders}
			w.o.Observe = func(context.Context) *Observation { return observationOf(f) }
			kit.Must(t, w.write(t.Context()))
		}
		if got := lossesIn(t, store); len(got) != c.losses {
			t.Errorf("%s: the backup has %d losses, want %d", name, len(got), c.losses)
		}
	}
}

func TestABrokerThatDiesAfterAGenerationHasSavedIt(t *testing.T) {
	store, bucket := newBucket()
	w := writerOf(bucket, 1, 1)
	kit.Must(t, save(t, w, noon, 0, 0, 10))
	store.SetFaults(func(r storetest.Request) (fault storetest.Fault) {
		if r.Op == storetest.OpPut && r.Key == w.key {
			fault.Err = storetest.ErrDown
		}
		return fault
	})
	if err := save(t, w, noon.Add(time.Minute), 0, 0, 20); !errors.Is(err, storetest.ErrDown) {
		t.Fatalf("the backup ends with %v, want the error of the store", err)
	}
	b, _, err := Read(t.Context(), store, "")
	kit.Must(t, err)
	wantOffset(t, "without a time", b, 20)
	wantOffsetAt(t, store, noon, 10)

	store.SetFaults(nil)
	kit.Must(t, save(t, writerOf(bucket, 1, 1), noon.Add(2*time.Minute), 1, 0, 15))
	if losses := lossesIn(t, store); len(losses) != 1 {
		t.Errorf("the broker comes back without the last records of that generation, and records %d losses, want 1", len(losses))
	}
}
