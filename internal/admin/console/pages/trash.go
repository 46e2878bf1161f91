package pages

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/admin/console/view"
	"gregor/internal/base/words"
	"gregor/internal/metadata/trash"
)

// restoredLeaderTimeout is how long the console waits for the partitions to get leaders, after it
// has restored a topic from the trash. If the time runs out, the topic's page shows which
// partitions have no leader.
const restoredLeaderTimeout = 3 * time.Second

func trashTable(r *Request, topics []trash.Topic) *view.Table {
	return view.Paged(r.Query, "deleted topics", "Topic, Partitions, Deleted, Kept until, Records", topics, func(t trash.Topic) view.Row {
		return view.Row{
			view.Text(t.Name).To("/trash/topic", "name", t.Name, "id", t.ID.String()), view.Count(t.Partitions),
			view.Time(t.DeletedMs), view.Time(t.ExpiresMs), trashedRecords(t),
		}
	})
}

func trashedRecords(t trash.Topic) view.Cell {
	switch {
	case len(t.Incomplete) > 0:
		return view.Text("incomplete in " + words.Count(len(t.Incomplete), "partition")).As(view.Bad)
	case len(t.Undecided) > 0:
		return view.Text("transactions with an unknown result in " + words.Count(len(t.Undecided), "partition")).As(view.Bad)
	case len(t.Waiting) > 0:
		return view.Text("on brokers that are down for " + words.Count(len(t.Waiting), "partition")).As(view.Warn)
	}
	return view.Text("complete").As(view.Good)
}

func losesRecords(t trash.Topic) bool { return len(t.Incomplete)+len(t.Undecided) > 0 }

func trashedTopics(ctx context.Context, r *Request, p *view.Page) error {
	topics, err := trash.List(ctx, r.Kafka)
	if err != nil {
		return err
	}
	p.Add(view.Section{
		Live: "trash", Table: trashTable(r, topics),
		Note: "A deleted topic is kept for the brokers' deleted.topic.retention.ms, which is 0 by default, or until a disk needs the space.",
	})
	return nil
}

// chosenInTrash returns the deleted topic selected in the URL. It matches by id, because several
// deleted topics may share a name.
func chosenInTrash(ctx context.Context, r *Request) (trash.Topic, error) {
	topics, err := trash.List(ctx, r.Kafka)
	i := slices.IndexFunc(topics, func(t trash.Topic) bool { return t.ID.String() == r.Query.Get("id") })
	if i < 0 {
		return trash.Topic{}, cmp.Or(err, missing("deleted topic", r.name()))
	}
	return topics[i], nil
}

func trashedTopic(ctx context.Context, r *Request, p *view.Page) error {
	t, err := chosenInTrash(ctx, r)
	if err != nil {
		return err
	}
	p.Title = "Deleted topic " + t.Name
	restore := view.Act("restore-topic", "Restore topic", "It comes back with its records, its settings and the positions of its groups.",
		view.Input("as", "Name", t.Name, ""), view.Area("settings", "Settings to replace, one on each line", "retention.ms=-1"))
	if len(t.Running) > 0 {
		restore.Note += " Under another name, the transactions that are still open in it are aborted."
	}
	if losesRecords(t) {
		restore.Note = "It comes back with what is left. Transactions with an unknown result are aborted, which may hide committed records."
		restore = restore.Confirmed(t.Name)
	}
	p.Add(view.Section{Table: trashTable(r, []trash.Topic{t})}, restore,
		view.Act("purge-topic", "Delete for good", "All its records are lost.").Confirmed(t.Name))
	return nil
}

func restoreTopic(ctx context.Context, r *Request) error {
	t, err := chosenInTrash(ctx, r)
	if err != nil {
		return err
	}
	restore := trash.Request{ID: t.ID, Name: cmp.Or(r.field("as"), t.Name), AcceptLoss: losesRecords(t)}
	restore.Settings, err = typedSettings(r)
	if err == nil && restore.AcceptLoss {
		err = r.confirmed(t.Name)
	}
	if err != nil {
		return err
	}
	err = trash.Restore(ctx, r.Kafka, restore)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return invalid("topic %s already exists; choose another name, or delete that topic first", restore.Name)
	}
	if err != nil {
		return err
	}
	r.next = view.URL("/topic", "name", restore.Name)
	// The topic is restored even if this wait times out.
	_ = trash.AwaitLeaders(ctx, r.Kafka, t, restore, restoredLeaderTimeout)
	return nil
}

func purgeTopic(ctx context.Context, r *Request) error {
	t, err := chosenInTrash(ctx, r)
	if err = cmp.Or(err, r.confirmed(t.Name)); err != nil {
		return err
	}
	r.next = view.URL("/trash")
	return trash.Empty(ctx, r.Kafka, t.ID)
}
