package interop

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

func streamsWithItsState(t *testing.T, s *mirrorSource) {
	for _, protocol := range kit.Size([]string{"classic"}, []string{"classic", "streams"}) {
		moveStreams(t, s, "kept-"+protocol, protocol, true)
	}
}

func streamsWithoutState(t *testing.T, s *mirrorSource) {
	for _, protocol := range kit.Size([]string{"streams"}, []string{"streams", "classic"}) {
		moveStreams(t, s, "rebuilt-"+protocol, protocol, false)
	}
}

// moveStreams moves a word count with exactly_once_v2 from Apache Kafka to gregor. For a word that
// was written n times, the output must be exactly 1, 2, ..., n.
func moveStreams(t *testing.T, s *mirrorSource, app, protocol string, keepsState bool) {
	k, err := reference.Fetch(t.Context(), reference.Version, "kafka-streams")
	kit.Must(t, err)
	classes, err := k.Compile(t.Context(), filepath.Join("java", "WordCount.java"))
	kit.Must(t, err)
	f := newFollowing(t, s.addr)
	words := &wordLines{t: t, in: app + "-lines", out: app + "-counts", want: map[string]int{}}
	f.createAtSource(words.in, 2)
	f.createAtSource(words.out, 2)
	state := t.TempDir()
	begin := func(addr string) *streams {
		return startStreams(t, k.Java(t.Context(), classes, "WordCount", addr, words.in, words.out, state, protocol, app))
	}
	end := func(running *streams) {
		_ = running.stdin.Close()
		running.Wait(t)
	}

	// The internal topics come to exist while the mirror runs.
	f.create(app)
	words.write(s.addr, 300)
	running := begin(s.addr)
	words.awaitCounts(running, s.addr)
	if kit.Soak() {
		words.write(s.addr, 2000)
		running.Kill() // This leaves aborted transactions.
		running = begin(s.addr)
		words.awaitCounts(running, s.addr)
	}
	// The application stops in the middle of its work, and more lines wait for it.
	words.write(s.addr, 1000)
	end(running)
	words.write(s.addr, 200)
	topics := []string{words.in, words.out, app + "-counts-repartition", app + "-counts-changelog"}
	f.awaitStable(topics...)
	f.must("promote", "--execute")
	f.awaitBounds(words.out)

	if !keepsState {
		state = t.TempDir()
	}
	running = begin(f.target.Addr)
	words.write(f.target.Addr, 300)
	words.awaitCounts(running, f.target.Addr)
	end(running)
	checkWordCounts(t, f.target.Addr, words.out, words.want)
	if restored := regexp.MustCompile(`(?m)^restored [1-9]`).MatchString(running.Out.String()); restored == keepsState {
		t.Errorf("the state was restored from the changelog: %v, want %v", restored, !keepsState)
	}
	if failure := regexp.MustCompile(`(?m)^exception .*`).FindString(running.Out.String()); failure != "" {
		t.Errorf("a thread of the application has failed: %s", failure)
	}
}

// wordLines writes the input of WordCount, and knows what it must count.
type wordLines struct {
	t       *testing.T
	in, out string
	written int
	want    map[string]int
}

func (w *wordLines) write(addr string, lines int) {
	w.t.Helper()
	var records []*kgo.Record
	for range lines {
		first, second := fmt.Sprint("w", w.written%7), fmt.Sprint("v", w.written%11)
		w.want[first]++
		w.want[second]++
		records = append(records, &kgo.Record{Topic: w.in, Key: fmt.Append(nil, w.written), Value: []byte(first + " " + second)})
		w.written++
	}
	kit.Produce(w.t, kit.Client(w.t, addr), records...)
}

// awaitCounts waits until the count of each word has reached the number of its lines.
func (w *wordLines) awaitCounts(running *streams, addr string) {
	w.t.Helper()
	reader := kit.Client(w.t, addr, kgo.ConsumeTopics(w.out), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var reading sync.WaitGroup
	defer reading.Wait()
	defer reader.Close()
	isCounted := make(chan struct{})
	missing := maps.Clone(w.want)
	reading.Go(func() {
		for len(missing) > 0 {
			fetches := reader.PollFetches(w.t.Context())
			if fetches.IsClientClosed() {
				return
			}
			for r := range fetches.RecordsAll() {
				if n, _ := strconv.Atoi(string(r.Value)); n >= missing[string(r.Key)] {
					delete(missing, string(r.Key))
				}
			}
		}
		close(isCounted)
	})
	running.await(w.t, "everything is counted", func() bool {
		select {
		case <-isCounted:
			return true
		default:
			return false
		}
	})
}

// checkWordCounts checks that the counts of a word that was written n times are 1, 2, ..., n.
func checkWordCounts(t *testing.T, addr, topic string, want map[string]int) {
	t.Helper()
	got := map[string][]int{}
	readCommitted(t, addr, topic, func(r *kgo.Record) {
		n, _ := strconv.Atoi(string(r.Value))
		got[string(r.Key)] = append(got[string(r.Key)], n)
	})
	for _, word := range slices.Sorted(maps.Keys(want)) {
		counts := got[word]
		for i, n := range counts {
			if n != i+1 {
				t.Errorf("%q: count %d comes as number %d of %d", word, n, i+1, len(counts))
				break
			}
		}
		if len(counts) != want[word] {
			t.Errorf("%q was written %d times and counted %d times", word, want[word], len(counts))
		}
	}
}
