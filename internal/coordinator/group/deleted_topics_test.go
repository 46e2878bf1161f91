package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Committed offsets can outlive their topic: a coordinator misses the deletion while it is loading,
// or a commit arrives late. OffsetFetch must not return such offsets.
func TestOffsetOfATopicThatIsGoneIsNotReturned(t *testing.T) {
	w := newWorld()
	w.setTopic("again", 1)
	w.setTopic("old", 1)
	commit := unmanagedCommit("g", "again/0=1", "gone/0=2", "old/0=3", "t/0=4")
	for i, id := range [][16]byte{idOf("earlier"), idOf("gone"), {}, idOf("t")} {
		commit.Topics[i].TopicID = id
	}
	w.tell(commit)
	records := len(w.log)
	w.elect()

	byName := fetchOfAll("g")
	for _, topic := range commit.Topics {
		byName.Groups[0].Topics = append(byName.Groups[0].Topics,
			kmsg.OffsetFetchRequestGroupTopic{Topic: topic.Topic, Partitions: []int32{0}})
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
