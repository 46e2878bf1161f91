package pages

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func topicName(t *cluster.Topic) string { return t.Name }

func topicLink(name string) view.Cell { return view.Text(name).To("/topic", "name", name) }

// health returns a replication status cell, which links to the offline or under-replicated
// partitions. scope contains extra query names and values for the link.
func health(offline, underReplicated int, scope ...string) view.Cell {
	warning := func(n int, state string) view.Cell {
		return view.Text(view.Count(n).Text+" "+state).FoundBy(state).To("/partitions", append([]string{"state", state}, scope...)...)
	}
	cell := view.Label("in sync").As(view.Good)
	switch {
	case offline > 0 && underReplicated > 0:
		cell = warning(offline, "offline").As(view.Bad).And(health(0, underReplicated, scope...))
	case offline > 0:
		cell = warning(offline, "offline").As(view.Bad)
	case underReplicated > 0:
		cell = warning(underReplicated, "under-replicated").As(view.Warn)
	}
	return cell.SortedAs(float64(offline)*math.MaxInt32 + float64(underReplicated))
}

// rateCell formats a record rate. If active is set, it shows "<1" rather than 0.
func rateCell(perSecond float64, active bool) view.Cell {
	if active {
		perSecond = max(perSecond, 1/cluster.ActiveWindow.Seconds())
	}
	return view.Label(view.Rate(perSecond)).SortedAs(perSecond)
}

// someLinks returns a cell with links to the first few named topics or groups. If there are more,
// it adds a link to allURL.
func someLinks(names []string, path, allURL string) view.Cell {
	const shown = 2
	cell := view.Label("").FoundBy(strings.Join(names, " ")).SortedAs(float64(len(names)))
	if len(names) == 0 {
		return cell.And(view.Count(-1))
	}
	for _, name := range first(names, shown) {
		cell = cell.And(view.Label(view.Line(name, 30)).To(path, "name", name).As(view.Tag))
	}
	if len(names) > shown {
		cell = cell.And(view.Cell{Text: more(len(names) - shown), URL: allURL, Look: view.Tag})
	}
	return cell
}

func readersCell(readings cluster.Readings, topic string) view.Cell {
	var names []string
	for _, g := range readings.ByTopic[topic] {
		names = append(names, g.Name)
	}
	return someLinks(names, "/group", view.URL("/groups", "topic", topic))
}

// topicList returns the table of topics, with a note if sizes or groups could not be read.
func topicList(ctx context.Context, r *Request, listed []*cluster.Topic) view.Section {
	sizes, sizesErr := r.Kafka.Sizes(ctx, r.state)
	readings, readingsErr := r.Kafka.Readings(ctx, r.state)
	section := view.Section{Live: "topics", Problem: cmp.Or(incomplete("sizes", sizesErr), incomplete("groups", readingsErr))}
	starts := r.Kafka.Starts(ctx, r.state)
	section.Note = "Records are counted by their offsets, so a topic with compaction or transactions has fewer."
	if !r.state.May(kmsg.ACLOperationDescribe) {
		section.Note += " Sizes need the permission Describe on the cluster. You see only the groups that you may describe."
	}
	listed = slices.SortedStableFunc(slices.Values(listed), func(a, b *cluster.Topic) int { return view.CompareTexts(a.Name, b.Name) })
	const columns = "Topic, Records, Partitions, Replicas, Size on disk, Records/s, Read by, Replication"
	section.Table = view.Paged(r.Query, "topics", columns, listed,
		func(t *cluster.Topic) view.Row {
			return view.Row{
				topicLink(t.Name), view.Count(t.CountFrom(starts)), view.Count(len(t.Partitions)),
				view.Count(len(t.Partitions[0].Replicas)), view.Bytes(sizes.Of(t.Partitions...)),
				rateCell(t.Rate, t.Active), readersCell(readings, t.Name), health(t.Offline, t.UnderReplicated, "topic", t.Name),
			}
		})
	return section
}

// isInternal reports whether the brokers or the schema registry keep their own state in t.
func isInternal(t *cluster.Topic) bool {
	return t.Internal || t.Name == ident.RemoteLogTopic || t.Name == "_schemas"
}

// wantedTopics lists the topics. It includes the internal topics only if the user asks for them, or
// filters the list.
func wantedTopics(ctx context.Context, r *Request) view.Section {
	listed := lists.Filter(r.state.Topics, func(t *cluster.Topic) bool { return !isInternal(t) })
	internal := len(r.state.Topics) - len(listed)
	if internal == 0 || r.queried("filter") != "" {
		return topicList(ctx, r, r.state.Topics)
	}
	toggle := view.Link{Text: "Show " + words.Count(internal, "internal topic"), URL: view.With(r.Query, "internal", "true")}
	if r.Query.Get("internal") == "true" {
		listed = r.state.Topics
		toggle = view.Link{Text: "Hide internal topics", URL: view.With(r.Query, "internal", "false")}
	}
	section := topicList(ctx, r, listed)
	section.Links = []view.Link{toggle}
	return section
}

func topics(ctx context.Context, r *Request, p *view.Page) error {
	p.Add(wantedTopics(ctx, r),
		view.Act("create-topic", "Create topic", "",
			view.Input("name", "Name", "", ""),
			view.Input("partitions", "Partitions", "", "the broker's default"),
			view.Input("replicas", "Replication factor", "", "the broker's default"),
			view.Area("settings", "Settings, one on each line", "retention.ms=30d")))
	return nil
}

func createTopic(ctx context.Context, r *Request) error {
	partitions, err := optionalNumber[int32]("the number of partitions", r.field("partitions"))
	if err != nil {
		return err
	}
	replicas, err := optionalNumber[int16]("the replication factor", r.field("replicas"))
	if err != nil {
		return err
	}
	settings, err := typedSettings(r)
	if err != nil {
		return err
	}
	t := request.NewTopic(r.field("name"), partitions, replicas, settings)
	r.next = view.URL("/topic", "name", t.Topic)
	_, err = request.CreateTopic(ctx, r.Kafka, request.NewCreateTopic(t, changeTimeoutMs*time.Millisecond), cluster.Refusal)
	return err
}
