package pages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
)

// These constants limit how many items the overview picture shows.
const (
	drawnTopics     = 6
	drawnPartitions = 12 // partitions per topic
	drawnBrokers    = 12
	drawnProducers  = 6
	drawnGroups     = 5
	drawnMembers    = 4 // members per group
	drawnLanes      = 3 // topics per member
)

// drawing holds the topics and partitions selected for the overview picture.
type drawing struct {
	*Request
	topics     []*cluster.Topic
	partitions []*cluster.Partition
	cut        bool // cut is set if any item was omitted for lack of space.
}

func fitting[T any](d *drawing, items []T, n int) []T {
	d.cut = d.cut || len(items) > n
	return first(items, n)
}

// busiest returns the n items with the highest load. They keep their order, so that they keep their
// places in the picture.
func busiest[T comparable](d *drawing, items []T, n int, load func(T) float64) []T {
	ranked := slices.Clone(items)
	slices.SortStableFunc(ranked, func(a, b T) int { return cmp.Compare(load(b), load(a)) })
	ranked = fitting(d, ranked, n)
	return lists.Filter(items, func(item T) bool { return slices.Contains(ranked, item) })
}

// loadOf ranks partitions by their total record rate. If the rate is zero, it returns a tiny value
// to break ties: recently active partitions rank first, then unhealthy ones, then those that have
// records.
func loadOf(partitions ...*cluster.Partition) float64 {
	const active, troubled, notEmpty = 1e-2, 1e-3, 1e-4
	var rate, least float64
	for _, p := range partitions {
		rate += p.Rate
		switch {
		case p.Active:
			least = active
		case p.IsOffline() || p.IsUnderReplicated():
			least = max(least, troubled)
		case p.End > 0:
			least = max(least, notEmpty)
		}
	}
	return max(rate, least)
}

// choose selects the topics and partitions to draw. It takes the busiest ones, so that the picture
// shows traffic whenever there is any.
func (d *drawing) choose(topics []*cluster.Topic) {
	// Favour topics that are already drawn, so that equally busy topics do not alternate.
	const headStart = 1.5
	d.topics = busiest(d, topics, drawnTopics, func(t *cluster.Topic) float64 {
		if slices.Contains(d.drawn, t.Name) {
			return headStart * loadOf(t.Partitions...)
		}
		return loadOf(t.Partitions...)
	})
	d.drawn = nil
	for _, t := range d.topics {
		d.drawn = append(d.drawn, t.Name)
		d.partitions = append(d.partitions, busiest(d, t.Partitions, drawnPartitions, func(p *cluster.Partition) float64 {
			// Cap the rate, so that busy partitions tie and do not alternate between updates.
			return min(loadOf(p), 1)
		})...)
	}
}

func chip(p *cluster.Partition, role string) view.Chip {
	c := view.Chip{Partition: p.Partition, Role: role}
	if role == "behind" || role == "offline" {
		c.URL = view.URL("/partitions", "topic", p.Topic.Name, "partition", fmt.Sprint(p.Partition))
	}
	return c
}

// lanes returns one row per drawn topic, containing the partitions for which role returns true.
func (d *drawing) lanes(role func(*cluster.Partition) (string, bool)) (lanes []view.Lane) {
	for colour, t := range d.topics {
		lane := view.Lane{Topic: view.Text(view.Line(t.Name, 30)).To("/topic", "name", t.Name), Colour: colour}
		for _, p := range lists.Filter(d.partitions, func(p *cluster.Partition) bool { return p.Topic == t }) {
			if role, ok := role(p); ok {
				lane.Chips = append(lane.Chips, chip(p, role))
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
		box := view.Box{
			ID:     fmt.Sprint("broker-", b.NodeID),
			Name:   view.Text(fmt.Sprint("Broker ", b.NodeID)).To("/brokers"),
			Down:   b.Down,
			Detail: brokerDown(b.NodeID),
		}
		if !b.Down {
			box.Detail = view.Text(view.Rate(b.Rate) + " records/s")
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

// client returns the box for a producer or group member, connected to the leaders of its
// partitions.
func (d *drawing) client(name string, partitions []*cluster.Partition) view.Box {
	box := view.Box{Name: view.Text(view.Line(name, 40)), Wires: map[int32]bool{}}
	box.Lanes = d.lanes(func(p *cluster.Partition) (string, bool) {
		uses := slices.Contains(partitions, p)
		if uses {
			box.Wires[p.Leader] = box.Wires[p.Leader] || p.Rate > 0
		}
		return "", uses
	})
	return box
}

// producers returns the producer boxes, which together cover every active partition. Brokers
// identify only idempotent producers with recent timestamps, so all other producers share one box.
func (d *drawing) producers(ctx context.Context) (boxes []view.Box) {
	active := lists.Filter(d.partitions, func(p *cluster.Partition) bool { return p.Active })
	producers := d.Kafka.Producers(ctx, d.state, active, time.Now().Add(-cluster.ActiveWindow))
	others := active
	for _, id := range busiest(d, slices.Sorted(maps.Keys(producers)),
		drawnProducers, func(id int64) float64 { return loadOf(producers[id]...) }) {
		boxes = append(boxes, d.client(fmt.Sprint("Producer ", id), producers[id]))
		others = lists.Filter(others, func(p *cluster.Partition) bool { return !slices.Contains(producers[id], p) })
	}
	if len(others) > 0 {
		boxes = append(boxes, d.client("Unnamed producers", others))
	}
	return boxes
}

// groups draws the groups that read the drawn topics, preferring groups with members. Errors are
// ignored here, and shown on each group's own page.
func (d *drawing) groups(ctx context.Context) (frames []view.Group) {
	readings, _ := d.Kafka.Readings(ctx, d.state)
	readers := lists.Filter(readings.Groups, func(g *cluster.Reading) bool {
		return slices.ContainsFunc(g.Topics, func(topic string) bool { return slices.Contains(d.drawn, topic) })
	})
	for _, g := range busiest(d, readers, drawnGroups, func(g *cluster.Reading) float64 { return float64(g.Members) }) {
		frame := view.Group{
			Name:   view.Text(view.Line(g.Name, 40)).To("/group", "name", g.Name),
			Detail: fmt.Sprintf("%s · %s · lag %s", g.Type, g.State, lagCell(g.Lag).Text),
		}
		members, _ := d.Kafka.Members(ctx, d.state, g.Listing)
		for _, m := range fitting(d, members, drawnMembers) {
			box := d.client(cmp.Or(m.ClientID, m.ID), m.Partitions)
			box.Lanes = fitting(d, box.Lanes, drawnLanes)
			frame.Members = append(frame.Members, box)
		}
		frames = append(frames, frame)
	}
	return frames
}
