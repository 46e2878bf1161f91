package restore

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/base/selection"
	"gregor/internal/metadata"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/inventory"
	"gregor/test/kit"
)

func selecting(topics []string) selection.Selection {
	return kit.MustGet(selection.FromOptions(topics, nil))
}

func TestOnlyItsNameBringsADeletedTopicBack(t *testing.T) {
	var all []*candidate
	for i, name := range []string{"gone", "orders", "payments"} {
		c := &candidate{name: name, id: metadata.UUID{byte(i + 1)}, saved: &backup.Saved{}, stored: map[int32][]*inventory.Stored{0: nil}}
		c.saved.Tiered = true
		all = append(all, c)
	}
	all[0].saved.Deleted = time.Now()
	for _, c := range []struct{ topics, want, unknown []string }{
		{[]string{"(?!pay)"}, []string{"orders"}, nil},
		{[]string{"[go].*"}, []string{"orders"}, nil},
		{[]string{"gone", "p.*", "x.*"}, []string{"gone", "payments"}, []string{"x.*"}},
	} {
		chosen, _, unknown := choose(all, &backup.Backup{}, Options{Topics: selecting(c.topics)})
		var got []string
		for _, topic := range chosen {
			got = append(got, topic.name)
		}
		if !slices.Equal(got, c.want) || !slices.Equal(unknown, c.unknown) {
			t.Errorf("%q: got %q and the unknown %q, want %q and %q", c.topics, got, unknown, c.want, c.unknown)
		}
	}
}
