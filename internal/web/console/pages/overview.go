package pages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/web/console/cluster"
	"gregor/internal/web/console/view"
)

// What fits into the picture.
const (
	drawnTopics     = 6
	drawnPartitions = 12 // of a topic
	drawnBrokers    = 12
	drawnProducers  = 6
	drawnGroups     = 5
	drawnMembers    = 4 // of a group
	drawnLanes      = 3 // of a client
	askedGroups     = 50
)

func overview(ctx context.Context, r *Request, p *view.Page) error {
	d := drawing{Request: r}
	matching := slices.DeleteFunc(filtered(r, r.state.Topics, topicName), func(t *cluster.Topic) bool { return t.Internal })
	d.topics = fitting(&d, matching, drawnTopics)
	for _, t := range d.topics {
		d.partitions = append(d.partitions, fitting(&d, t.Partitions, drawnPartitions)...)
	}
	picture := &view.Picture{Producers: d.producers(ctx), Brokers: d.brokers(), Groups: d.groups(ctx), Metadata: "Controllers keep the metadata"}
	if r.Node.ZooKeeperContact != nil {
		picture.Metadata = "ZooKeeper keeps the metadata"
	}
	section := view.Section{Live: "picture", Picture: picture}
	if d.cut {
		section.Note = "The picture shows a part of the cluster. Choose its topics below; the other pages list everything."
	}
	if len(matching) == 0 {
		section.Links = []view.Link{{Text: "Create a topic", URL: "/topics"}}
	}
	p.Add(view.Section{Live: "summary", Facts: summary(r.state)}, section)
	if d.cut || r.Query.Has("filter") {
		p.Add(view.Ask("Draw", r.asked("filter", "Topic name contains", "")))
	}
	return nil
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
	return []view.Fact{
		view.NewFact("Brokers up", view.Text(fmt.Sprintf("%d of %d", len(s.Up()), len(s.Brokers)))),
		view.NewFact("Topics", view.Count(topics)),
		view.NewFact("Partitions", counted),
		view.NewFact("Groups", view.Count(len(s.Groups))),
		view.NewFact("Records per second", view.Text(view.Rate(rate))),
		view.NewFact("Replication", health(offline, underReplicated)),
	}
}

// drawing is the choice of what the picture shows.
type drawing struct {
	*Request
	topics     []*cluster.Topic
	partitions []*cluster.Partition
	cut        bool // something did not fit
}

func fitting[T any](d *drawing, items []T, n int) []T {
	d.cut = d.cut || len(items) > n
	return first(items, n)
}

// lanes draws the partitions for which role returns true.
func (d *drawing) lanes(role func(*cluster.Partition) (string, bool)) (lanes []view.Lane) {
	for colour, t := range d.topics {
		lane := view.Lane{Topic: view.Text(view.Line(t.Name, 30)).To("/topic", "name", t.Name), Colour: colour}
		for _, p := range first(t.Partitions, drawnPartitions) {
			if role, ok := role(p); ok {
				lane.Chips = append(lane.Chips, view.Chip{Partition: p.Partition, Role: role})
			}
		}
		if lane.Chips != nil {
			lanes = append(lanes, lane)
		}
	}
	return lanes
}

func (d *drawing) brokers() (boxes []view.Box) {
	for _, b := range fitting(d, d.state.Brokers, drawnBrokers) {
		box := view.Box{ID: fmt.Sprint("broker-", b.NodeID), Name: view.Text(fmt.Sprint("Broker ", b.NodeID)).To("/brokers"), Down: b.Down, Detail: "down"}
		if !b.Down {
			box.Detail = view.Rate(b.Rate) + " records/s"
		}
		box.Lanes = d.lanes(func(p *cluster.Partition) (string, bool) {
			role := "behind"
			switch {
			case b.Down || p.Leader < 0 || slices.Contains(p.OfflineReplicas, b.NodeID):
				role = "offline"
			case p.Leader == b.NodeID:
				role = "leader"
			case slices.Contains(p.ISR, b.NodeID):
				role = "follower"
			}
			return role, slices.Contains(p.Replicas, b.NodeID)
		})
		boxes = append(boxes, box)
	}
	return boxes
}

// client draws a producer or a member, with wires to the leaders of its partitions.
func (d *drawing) client(name string, partitions []*cluster.Partition) view.Box {
	box := view.Box{Name: view.Text(view.Line(name, 40)), Wires: map[int32]bool{}}
	box.Lanes = fitting(d, d.lanes(func(p *cluster.Partition) (string, bool) {
		uses := slices.Contains(partitions, p)
		if uses {
			box.Wires[p.Leader] = box.Wires[p.Leader] || p.Rate > 0
		}
		return "", uses
	}), drawnLanes)
	return box
}

func (d *drawing) producers(ctx context.Context) (boxes []view.Box) {
	producers := d.Kafka.Producers(ctx, d.state, d.partitions, time.Now().Add(-time.Minute))
	for _, id := range fitting(d, slices.Sorted(maps.Keys(producers)), drawnProducers) {
		boxes = append(boxes, d.client(fmt.Sprint("Producer ", id), producers[id]))
	}
	explained := slices.Concat(slices.Collect(maps.Values(producers))...)
	others := slices.DeleteFunc(slices.Clone(d.partitions), func(p *cluster.Partition) bool { return p.Rate == 0 || slices.Contains(explained, p) })
	if len(others) > 0 {
		boxes = append(boxes, d.client("Unnamed producers", others))
	}
	return boxes
}

// groups draws the groups that read the drawn topics, those with members first.
func (d *drawing) groups(ctx context.Context) (drawn []view.Group) {
	var active, empty []cluster.Listing
	for _, g := range d.state.Groups {
		if g.State == "Empty" {
			empty = append(empty, g)
		} else {
			active = append(active, g)
		}
	}
	for _, g := range fitting(d, append(active, empty...), askedGroups) {
		// The page of the group has the errors. Here a group that cannot be described is left out.
		members, _ := d.Kafka.Members(ctx, d.state, g)
		progress, _ := d.Kafka.Progress(ctx, d.state, g)
		shown := func(p *cluster.Partition) bool { return slices.Contains(d.topics, p.Topic) }
		if !slices.ContainsFunc(members, func(m cluster.Member) bool { return slices.ContainsFunc(m.Partitions, shown) }) &&
			!slices.ContainsFunc(progress.Positions, func(p cluster.Position) bool { return shown(p.Partition) }) {
			continue
		}
		frame := view.Group{
			Name:   view.Text(view.Line(g.Name, 40)).To("/group", "name", g.Name),
			Detail: fmt.Sprintf("%s · %s · lag %s", g.Type, g.State, view.Count(progress.Lag).Text),
		}
		for _, m := range fitting(d, members, drawnMembers) {
			frame.Members = append(frame.Members, d.client(cmp.Or(m.ClientID, m.ID), m.Partitions))
		}
		if drawn = append(drawn, frame); len(drawn) > drawnGroups {
			break
		}
	}
	return fitting(d, drawn, drawnGroups)
}
