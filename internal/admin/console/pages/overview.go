package pages

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
)

func overview(ctx context.Context, r *Request, p *view.Page) error {
	matching := lists.Filter(view.Filtered(r.Query, r.state.Topics, topicName), func(t *cluster.Topic) bool { return !t.Internal })
	d := drawing{Request: r}
	d.choose(matching)
	picture := &view.Picture{
		Producers: d.producers(ctx), Brokers: d.brokers(), Groups: d.groups(ctx),
		Idle: idleText(r.state, matching), Metadata: "Controllers keep the metadata",
	}
	if r.Node.ZooKeeperContact != nil {
		picture.Metadata = "ZooKeeper keeps the metadata"
	}
	section := view.Section{Live: "picture", Picture: picture}
	if d.cut {
		section.Note = "The picture shows a part of the cluster. Choose its topics below; the other pages list everything."
	}
	if len(matching) > drawnTopics {
		section.Note = fmt.Sprintf("The picture shows the %d busiest of %s topics. Choose others below.",
			drawnTopics, view.Count(len(matching)).Text)
		section.Links = []view.Link{{Text: "All topics by rate", URL: view.URL("/topics", "sort-topics", "-Records/s")}}
	}
	if len(matching) == 0 {
		section.Links = []view.Link{{Text: "Create a topic", URL: "/topics"}}
	}
	p.Add(view.Section{Live: "summary", Facts: summary(r.state)}, firstFindings(r), section)
	if d.cut || r.Query.Has("filter") {
		p.Add(view.Ask("Draw", r.queryInput("filter", "Topic name contains", "")))
	}
	return nil
}

// idleText returns the text that the overview diagram shows if it has no producers, such as "No new
// records in these topics for 30 seconds." The text covers only the time and the partitions that
// the console has actually observed.
func idleText(s *cluster.State, topics []*cluster.Topic) string {
	const leastWatched = 5 * time.Second
	watched := s.Watched()
	if watched < leastWatched {
		return "Watching for new records."
	}
	where := "these topics"
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions, func(p *cluster.Partition) bool { return p.End < 0 }) {
			where = "the partitions that answer"
		}
	}
	return fmt.Sprintf("No new records in %s for %d seconds.", where, int(watched.Seconds()))
}

func summary(s *cluster.State) []view.Fact {
	var topics, partitions, offline, underReplicated int
	var rate float64
	for _, t := range s.Topics {
		offline, underReplicated = offline+t.Offline, underReplicated+t.UnderReplicated
		if !t.Internal {
			topics, partitions, rate = topics+1, partitions+len(t.Partitions), rate+t.Rate
		}
	}
	counted := view.Count(partitions)
	if s.Partitions > partitions {
		counted.Text += fmt.Sprintf(" + %d internal", s.Partitions-partitions)
	}
	up := view.Text(fmt.Sprintf("%d of %d", len(s.Up()), len(s.Brokers))).To("/brokers")
	if len(s.Up()) < len(s.Brokers) {
		up = up.As(view.Bad).To("/brokers", "sort-brokers", "State")
	}
	active := slices.ContainsFunc(s.Topics, func(t *cluster.Topic) bool { return t.Active && !t.Internal })
	return []view.Fact{
		view.NewFact("Brokers up", up),
		view.NewFact("Topics", view.Count(topics).To("/topics")),
		view.NewFact("Partitions", counted.To("/partitions")),
		view.NewFact("Groups", view.Count(len(s.Groups)).To("/groups")),
		view.NewFact("Records per second", rateCell(rate, active)),
		view.NewFact("Replication", health(offline, underReplicated)),
	}
}
