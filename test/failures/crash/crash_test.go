// Package crash kills brokers in the middle of their work and looks at what is there afterwards.
package crash

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/test/kit"
)

var crashes = flag.Int("crashes", kit.Size(7, 100), "how often the broker is killed")

func TestMain(m *testing.M) { kit.Main(m) }

const partitions = 3

// TestKill repeatedly kills the broker with SIGKILL while idempotent producers write with acks=all.
// After each restart, every acknowledged record must be present exactly once, and in order.
// Committed offsets and created topics must survive too.
func TestKill(t *testing.T) {
	random := newRandom(t, 0)
	s := kit.Start(t, kit.Options{Extra: []string{"offsets.topic.num.partitions=2", "log.flush.offset.checkpoint.interval.ms=200"}})
	kit.CreateTopic(t, s.Addr, "written", partitions, "segment.bytes", "1048576", "index.interval.bytes", "200")

	places := placesOf(partitions, "written")
	w := startWriters(t, s.Addr, places)
	r := startReader(t, s.Addr, places)
	admin := kadm.NewClient(kit.Client(t, s.Addr))
	topics := []string{"written"}
	var downtime time.Duration
	for round := range *crashes {
		w.waitFor(t, w.total()+1+random.IntN(300))
		committed := kadm.Offsets{}
		committed.Add(kadm.Offset{Topic: "written", Partition: 0, At: int64(round), Metadata: strconv.Itoa(round), LeaderEpoch: -1})
		kit.Retry(t, func() error { return admin.CommitAllOffsets(kit.Context(t), "remembered", committed) })
		if round%10 == 0 {
			topics = append(topics, fmt.Sprintf("topic-%d", round))
			kit.CreateTopic(t, s.Addr, topics[len(topics)-1], 1)
		}
		w.waitFor(t, w.total()+1+random.IntN(300))

		acknowledged := w.acknowledged()
		s.Kill()
		w.pause()
		if round%3 == 0 {
			tear(t, random, places, s.Dir)
		}
		down := time.Now()
		s.Restart(t)
		downtime += time.Since(down)

		// Check the acknowledged records now, before producer retries can hide a loss.
		checkEnds(t, admin, round, places, acknowledged)
		r.waitFor(t, acknowledged)
		var offsets kadm.OffsetResponses
		kit.Retry(t, func() (err error) {
			offsets, err = admin.FetchOffsets(kit.Context(t), "remembered")
			return err
		})
		if o, _ := offsets.Lookup("written", 0); o.At != int64(round) || o.Metadata != strconv.Itoa(round) {
			t.Fatalf("round %d: the committed offset is %d (%q)", round, o.At, o.Metadata)
		}
	}
	written := w.stop(t)
	t.Logf("%d kills, %v records acknowledged, %v from a start to serving",
		*crashes, written, (downtime / time.Duration(*crashes)).Round(time.Millisecond))

	// Restart after a clean shutdown, and verify all records again from the beginning.
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	s.Restart(t)
	checkAll(t, s.Addr, places, written)
	listed, err := admin.ListTopics(kit.Context(t), topics...)
	if err != nil || listed.Error() != nil {
		t.Errorf("created topics: %v, %v", err, listed.Error())
	}
}

// newRandom returns a random generator, and logs its seed so that a run can be reproduced.
func newRandom(t *testing.T, stream uint64) *rand.Rand {
	t.Logf("GREGOR_SEED=%d", kit.Seed())
	return rand.New(rand.NewPCG(kit.Seed(), stream))
}

// tear simulates a torn write. It appends zeros or the beginning of a batch to the last segment of
// a random partition.
func tear(t *testing.T, random *rand.Rand, places []place, dirs ...string) {
	t.Helper()
	segments := segmentsOf(t, places[random.IntN(len(places))], dirs...)
	var err error
	last := segments[len(segments)-1]
	torn := make([]byte, 1+random.IntN(4096))
	if random.IntN(2) == 0 {
		torn, err = os.ReadFile(last)
		if err != nil {
			t.Fatal(err)
		}
		torn = torn[:min(len(torn), 1+random.IntN(60))] // less than a batch's header
	}
	f, err := os.OpenFile(last, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(torn)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// segmentsOf gives the segment files of a partition in order.
func segmentsOf(t *testing.T, p place, dirs ...string) (paths []string) {
	t.Helper()
	for _, dir := range dirs {
		found, err := filepath.Glob(filepath.Join(dir, p.String(), "*.log"))
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, found...)
	}
	if len(paths) == 0 {
		t.Fatalf("%v has no segments", p)
	}
	slices.Sort(paths)
	return paths
}

func placesOf(partitions int, topics ...string) (places []place) {
	for _, topic := range topics {
		for p := range partitions {
			places = append(places, place{topic, int32(p)})
		}
	}
	return places
}

func topicsOf(places []place) (topics []string) {
	for _, p := range places {
		if !slices.Contains(topics, p.topic) {
			topics = append(topics, p.topic)
		}
	}
	return topics
}

// checkEnds fails when a log ends before a record that was acknowledged.
func checkEnds(t *testing.T, admin *kadm.Client, round int, places []place, acknowledged []int) {
	t.Helper()
	var listed kadm.ListedOffsets
	kit.Retry(t, func() (err error) {
		listed, err = admin.ListEndOffsets(kit.Context(t), topicsOf(places)...)
		listed.Each(func(o kadm.ListedOffset) { err = errors.Join(err, o.Err) })
		return err
	})
	for i, p := range places {
		if end, _ := listed.Lookup(p.topic, p.partition); end.Offset < int64(acknowledged[i]) {
			t.Fatalf("round %d: %v had %d acknowledged records, its log ends at %d", round, p, acknowledged[i], end.Offset)
		}
	}
}

// checkAll reads every partition from the beginning. It must contain exactly the acknowledged
// records, in order and without duplicates.
func checkAll(t *testing.T, addr string, places []place, written []int) {
	t.Helper()
	for i, p := range places {
		records := kit.ReadPartition(t, addr, p.topic, p.partition, -1)
		if len(records) != written[i] {
			t.Errorf("%v holds %d records, %d were acknowledged", p, len(records), written[i])
		}
		for i, record := range records {
			if number(record) != i {
				t.Fatalf("%v: record %d at offset %d, want %d", p, number(record), record.Offset, i)
			}
		}
	}
}
