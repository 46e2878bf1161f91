package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Committed offsets can outlive their topic: a coordinator misses the deletion while it is loading.
// OffsetFetch must not return such offsets.
func TestOffsetOfATopicThatIsGoneIsNotReturned(t *testing.T) {
	w := newWorld()
	w.setTopic("again", 1)
	w.setTopic("old", 1)
	topics := []string{"again", "gone", "old", "t"}
	for i, id := range [][16]byte{idOf("earlier"), idOf("gone"), {}, idOf("t")} {
		w.apply(offsetRecord("g", topics[i], 0, &offset{at: int64(i + 1), leaderEpoch: -1, expiresMs: -1, topicID: id}))
	}
	records := len(w.log)
	w.elect()

	byName := fetchOfAll("g")
	for _, topic := range topics {
		byName.Groups[0].Topics = append(byName.Groups[0].Topics,
			kmsg.OffsetFetchRequestGroupTopic{Topic: topic, Partitions: []int32{0}})
	}
	if got, want := w.tell(byName), "fetch: g( again-0=-1 gone-0=-1 old-0=3 t-0=4 )"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := w.tell(fetchOfAll("g")), "fetch: g( old-0=3 t-0=4 )"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	// The topic reappears, as if it had only been missing from stale metadata.
	w.setTopic("gone", 1)
	if got, want := w.tell(fetchOfAll("g")), "fetch: g( gone-0=2 old-0=3 t-0=4 )"; got != want || len(w.log) != records {
		t.Errorf("got %q and %d new records, want %q and none", got, len(w.log)-records, want)
	}
}
