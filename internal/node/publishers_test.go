package node

import (
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// topicEvents records what the group coordinator is told about topics.
type topicEvents struct {
	partitions []int32
	deleted    []string
}

func (g *topicEvents) SetPartitions(n int32) { g.partitions = append(g.partitions, n) }
func (g *topicEvents) OnTopicsDeleted(names []string) {
	g.deleted = append(g.deleted, names...)
}

// A topic that is deleted and created again within one metadata change is a different topic. The
// groups' offsets of the old topic are deleted.
func TestGroupsForgetATopicThatIsMadeAgain(t *testing.T) {
	first, again := ident.NewUUID(), ident.NewUUID()
	step := func(base *metadata.Image, records ...metadata.Record) (*metadata.Delta, *metadata.Image) {
		t.Helper()
		d := metadata.NewDelta(base)
		for _, r := range records {
			if err := d.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		return d, d.Image(base.Offset()+int64(len(records)), 1)
	}
	groups := &topicEvents{}
	p := &groupPublisher{groups: groups}
	delta, image := step(metadata.NewImage("c"), &metadata.TopicRecord{Name: "orders", TopicID: first},
		&metadata.TopicRecord{Name: "other", TopicID: ident.NewUUID()})
	p.Publish(delta, image)
	if len(groups.deleted) > 0 {
		t.Fatalf("%v reported as deleted, but they were created", groups.deleted)
	}
	delta, image = step(image, &metadata.RemoveTopicRecord{TopicID: first}, &metadata.TopicRecord{Name: "orders", TopicID: again})
	p.Publish(delta, image)
	if !slices.Equal(groups.deleted, []string{"orders"}) {
		t.Errorf("%v reported as deleted, want orders", groups.deleted)
	}
}
