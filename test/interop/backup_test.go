package interop

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/protocol/ident"
	"gregor/test/kit"
)

// generation is the output of gregor backup create.
type generation struct {
	At           time.Time
	WrittenBytes int64
	CutProducers int
	Missing      []string
}

func parseGeneration(t *testing.T, output string) (g generation) {
	t.Helper()
	kit.Must(t, json.Unmarshal([]byte(output), &g))
	return g
}

// access is a user's way into a cluster that is backed up or restored.
type access struct {
	t     *testing.T
	addr  string
	login []kgo.Opt
	admin *kadm.Client
}

func newAccess(t *testing.T, addr string, login ...kgo.Opt) access {
	return access{t, addr, login, kadm.NewClient(kit.Client(t, addr, login...))}
}

func (a access) client(options ...kgo.Opt) *kgo.Client {
	return kit.Client(a.t, a.addr, slices.Concat(a.login, options)...)
}

// topics returns the names of all topics but those of the brokers.
func (a access) topics() []string {
	fresh := a.client() // It has no old metadata.
	defer fresh.Close()
	return slices.DeleteFunc(kit.MustGet(kadm.NewClient(fresh).ListTopics(kit.Context(a.t))).Names(), ident.IsOfBrokers)
}

func (a access) bounds(topics ...string) map[string][]bounds {
	a.t.Helper()
	all := map[string][]bounds{}
	for _, topic := range topics {
		kit.Eventually(a.t, func() (err error) {
			all[topic], err = boundsOf(a.t, a.admin, topic)
			return err
		})
	}
	return all
}

// place is where a record is in its topic.
type place struct {
	partition int32
	offset    int64
}

// committed returns the committed records of a topic, in the order of partitions and offsets. It
// waits for the transactions that are open.
func (a access) committed(topic string) (records []*kgo.Record) {
	a.t.Helper()
	options := append([]kgo.Opt{kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted())}, a.login...)
	for partition, b := range a.bounds(topic)[topic] {
		if b.start < b.end {
			records = append(records, kit.ReadPartition(a.t, a.addr, topic, int32(partition), b.end, options...)...)
		}
	}
	return slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Attrs.IsControl() })
}

// positions returns the committed offsets of a group, with their metadata.
func (a access) positions(group string) (positions kadm.OffsetResponses) {
	a.t.Helper()
	kit.Retry(a.t, func() (err error) {
		positions, err = a.admin.FetchOffsets(kit.Context(a.t), group)
		return errors.Join(err, positions.Error())
	})
	return positions
}

// checkPositions checks that a group has positions, and that none is ahead of the records.
func (a access) checkPositions(group string) {
	a.t.Helper()
	positions := a.positions(group).Sorted()
	if len(positions) == 0 {
		a.t.Errorf("group %s has no positions", group)
	}
	for _, p := range positions {
		if end := a.bounds(p.Topic)[p.Topic][p.Partition].end; p.At > end {
			a.t.Errorf("group %s is at %d in %s-%d, which ends at %d", group, p.At, p.Topic, p.Partition, end)
		}
	}
}

// original is what a cluster had of a topic.
type original struct {
	// before has the bounds from before the backup, and after those from the time of records.
	before, after []bounds
	records       []*kgo.Record
}

// originals reads the topics whose bounds were taken before a backup.
func (a access) originals(before map[string][]bounds) map[string]original {
	a.t.Helper()
	all := map[string]original{}
	for topic := range before {
		all[topic] = original{before: before[topic], records: a.committed(topic), after: a.bounds(topic)[topic]}
	}
	return all
}

// checkRestored checks that a topic has each record that was stable before the backup, at its old
// offset, and no record that the original lacks. The original may have deleted its oldest records.
func (a access) checkRestored(topic string, o original) {
	a.t.Helper()
	got := map[place]string{}
	for _, r := range a.committed(topic) {
		if r.Offset < o.before[r.Partition].start {
			a.t.Errorf("%s-%d has the deleted offset %d", topic, r.Partition, r.Offset)
			return
		}
		// The restore retires the ids that the old registry may have given out after the backup.
		retiresIDs := topic == "_schemas" && strings.Contains(string(r.Key), "__retired_id")
		if r.Offset >= o.after[r.Partition].start && !retiresIDs {
			got[place{r.Partition, r.Offset}] = kit.ShowRecord(r)
		}
	}
	for _, r := range o.records {
		at := place{r.Partition, r.Offset}
		restored, isThere := got[at]
		delete(got, at)
		if (isThere || r.Offset < o.before[r.Partition].stable) && restored != kit.ShowRecord(r) {
			a.t.Errorf("%s has at %+v the record %.200q, want %.200q", topic, at, restored, kit.ShowRecord(r))
			return
		}
	}
	if len(got) > 0 {
		a.t.Errorf("%s has %d records that the original has not committed: %.500s", topic, len(got), fmt.Sprint(got))
	}
	for partition, b := range a.bounds(topic)[topic] {
		if before := o.before[partition]; b.end < before.end || b.start < before.start || b.stable != b.end {
			a.t.Errorf("%s-%d has the bounds %+v, and had %+v before the backup", topic, partition, b, before)
		}
	}
}

// checkWordCounts waits until WordCount has counted its input. For a word that is there n times,
// the output must be exactly 1, 2, ..., n. It ends the application.
func (a access) checkWordCounts(running *streams, in, out string) {
	a.t.Helper()
	want := map[string]int{}
	total := 0
	for _, r := range a.committed(in) {
		for word := range strings.FieldsSeq(string(r.Value)) {
			want[word]++
			total++
		}
	}
	running.await(a.t, "everything is counted", func() bool { return len(a.committed(out)) >= total })
	running.stop(a.t)
	got := map[string]int{}
	for _, r := range a.committed(out) {
		word := string(r.Key)
		got[word]++
		if string(r.Value) != strconv.Itoa(got[word]) {
			a.t.Fatalf("%q: count %s comes as number %d", word, r.Value, got[word])
		}
	}
	if !maps.Equal(got, want) {
		a.t.Errorf("the counts are %v, want %v", got, want)
	}
}

// stop ends the application cleanly. It may have ended before.
func (s *streams) stop(t *testing.T) {
	_ = s.stdin.Close()
	s.Wait(t)
}

// lineOfWords returns an input record of WordCount.
func lineOfWords(topic string, n int) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: fmt.Append(nil, n), Value: fmt.Appendf(nil, "w%d v%d", n%7, n%11)}
}

// keepDoing calls step with 0, 1, 2 and so on, until the returned function is called or the test
// ends. An error fails the test.
func keepDoing(t *testing.T, what string, pause time.Duration, step func(ctx context.Context, n int) error) (stop func()) {
	stopping := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for n := 0; ; n++ {
			ctx, cancel := context.WithTimeout(t.Context(), kit.Patience)
			err := step(ctx, n)
			cancel()
			if err != nil {
				if t.Context().Err() == nil {
					t.Errorf("%s, step %d: %v", what, n, err)
				}
				return
			}
			select {
			case <-stopping:
				return
			case <-time.After(pause):
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(stopping)
		running.Wait()
	})
	t.Cleanup(stop)
	return stop
}
