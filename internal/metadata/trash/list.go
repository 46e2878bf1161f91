package trash

import (
	"cmp"
	"encoding/json"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Topic describes a topic in the trash to clients.
type Topic struct {
	Name       string        `json:"name"`
	ID         metadata.UUID `json:"id"`
	DeletedMs  int64         `json:"deletedMs"`
	ExpiresMs  int64         `json:"expiresMs"`
	Partitions int           `json:"partitions"`
	// Replicas is the total number of replicas of all partitions.
	Replicas int  `json:"replicas"`
	Tiered   bool `json:"tiered"`
	// Incomplete lists the partitions for which no broker has all records.
	Incomplete []int32 `json:"incomplete"`
	// Waiting lists the partitions whose complete replicas are all on brokers that are down.
	Waiting []int32 `json:"waiting"`
	// Keepers lists, for each partition, the brokers that were in sync and still have their log.
	Keepers [][]int32 `json:"keepers"`
	// Unconfirmed lists, by partition, the brokers that have not confirmed a complete log since the
	// deletion. Even one of the Keepers may have lost its last records in a power failure.
	Unconfirmed map[int32][]int32 `json:"unconfirmed,omitempty"`
	// Running lists the partitions with transactions that have not ended yet.
	Running []int32 `json:"running"`
	// Undecided lists the partitions with transactions for which it is unknown whether they were
	// committed or aborted.
	Undecided []int32 `json:"undecided"`
	// Restored is set for a topic that is already restored. It is still listed because some of its
	// partitions have no leader until the outcome of their transactions is known; see Undecided.
	Restored bool `json:"restored"`
}

// Describe converts a topic in the trash to the form that clients receive.
func Describe(image *metadata.Image, t *metadata.TrashedTopic) Topic {
	topic := Topic{
		Name: t.Name, ID: t.ID, DeletedMs: t.DeletedMs, ExpiresMs: t.ExpiresMs, Partitions: len(t.Partitions),
		Tiered: config.IsTiered(t.Settings), Incomplete: []int32{}, Waiting: []int32{}, Running: []int32{}, Undecided: []int32{},
		Unconfirmed: map[int32][]int32{},
	}
	runs := func(id int32) bool {
		b := image.Broker(id)
		return b != nil && !b.Fenced
	}
	for index, p := range t.Partitions {
		keepers := image.Keepers(p)
		topic.Keepers = append(topic.Keepers, keepers)
		for _, d := range p.Departures {
			// An end from an earlier leader epoch was recorded before the deletion, and proves
			// nothing.
			if !d.HasEnd() || d.LeaderEpoch != p.LeaderEpoch {
				topic.Unconfirmed[int32(index)] = append(topic.Unconfirmed[int32(index)], d.BrokerID)
			}
		}
		topic.Replicas += len(p.Replicas) - len(p.Removing)
		if slices.ContainsFunc(keepers, func(id int32) bool { return p.Comeback.HasResult(id, metadata.TxnRunning) }) {
			topic.Running = append(topic.Running, int32(index))
		}
		if slices.ContainsFunc(keepers, func(id int32) bool { return p.Comeback.HasResult(id, metadata.TxnUnknown) }) {
			topic.Undecided = append(topic.Undecided, int32(index))
		}
		switch {
		case len(keepers) == 0:
			topic.Incomplete = append(topic.Incomplete, int32(index))
		case !slices.ContainsFunc(keepers, runs):
			topic.Waiting = append(topic.Waiting, int32(index))
		}
	}
	return topic
}

// describeRestored describes a topic that was restored from the trash. The Undecided field of the
// result lists the partitions that are still waiting to learn the outcome of open transactions.
func describeRestored(t *metadata.Topic) Topic {
	topic := Topic{Name: t.Name, ID: t.ID, Partitions: len(t.Partitions), Restored: true}
	for index, p := range t.Partitions {
		waits := func(id int32) bool {
			d, _ := p.Departure(id)
			return !d.Behind && p.Comeback.AwaitsTransactions(t.Name, id)
		}
		if p.IsComingBack() && slices.ContainsFunc(p.Replicas, waits) {
			topic.Undecided = append(topic.Undecided, int32(index))
		}
	}
	return topic
}

// PutList adds a list of topics to a response. It has two parts:
//  1. Restored topics that still wait to learn the outcome of open transactions.
//  2. Deleted topics that can still be restored, sorted by name, and then with the latest deletion
//     first.
func PutList(resp *kmsg.DescribeClusterResponse, image *metadata.Image) {
	list := []Topic{}
	for t := range image.Trash() {
		list = append(list, Describe(image, t))
	}
	slices.SortStableFunc(list, func(a, b Topic) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(b.DeletedMs, a.DeletedMs))
	})
	for t := range image.Topics() {
		if t.Comeback == nil {
			continue
		}
		if topic := describeRestored(t); len(topic.Undecided) > 0 {
			list = slices.Insert(list, 0, topic)
		}
	}
	text, _ := json.Marshal(list) // Encoding strings and numbers cannot fail.
	resp.UnknownTags.Set(trashTag, text)
}

// plainTopic is Topic without its methods.
type plainTopic Topic

// topicJSON is the JSON form of a Topic, with the id as a string in Kafka's notation.
type topicJSON struct {
	*plainTopic
	ID string `json:"id"`
}

// MarshalJSON implements json.Marshaler.
func (t Topic) MarshalJSON() ([]byte, error) {
	return json.Marshal(topicJSON{(*plainTopic)(&t), t.ID.String()})
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Topic) UnmarshalJSON(text []byte) error {
	read := topicJSON{plainTopic: (*plainTopic)(t)}
	err := json.Unmarshal(text, &read)
	if err == nil {
		t.ID, err = ident.ParseUUID(read.ID)
	}
	return err
}
