package pages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
)

// selection is a filtered list of partitions, with descriptions of the filters applied.
type selection struct {
	partitions []*cluster.Partition
	conditions []string
}

// narrow keeps only the partitions for which keep returns true. It also adds the filter to the page
// title, for example with words = "of topic" and value = "orders". It does nothing if value is
// empty.
func (s *selection) narrow(value, words string, keep func(*cluster.Partition) bool) {
	if value != "" {
		s.partitions = lists.Filter(s.partitions, keep)
		s.conditions = append(s.conditions, words+" "+value)
	}
}

func partitions(ctx context.Context, r *Request, page *view.Page) error {
	s, err := selectPartitions(ctx, r)
	if err != nil {
		return err
	}
	section := partitionList(ctx, r, s.partitions)
	if len(s.conditions) > 0 {
		section.Title = words.Count(len(s.partitions), "partition") + " " + strings.Join(s.conditions, ", ")
		section.Links = []view.Link{{Text: "All partitions", URL: "/partitions"}}
	}
	page.Add(section)
	return nil
}

func selectPartitions(ctx context.Context, r *Request) (selection, error) {
	s := selection{partitions: r.state.AllPartitions()}
	topic, index, leader, state := r.queried("topic"), r.queried("partition"), r.queried("leader"), r.queried("state")
	broker, err := optionalNumber[int32]("the broker", r.queried("broker"))
	if err != nil {
		return s, err
	}
	inState := map[string]func(*cluster.Partition) bool{
		"offline":          (*cluster.Partition).IsOffline,
		"under-replicated": (*cluster.Partition).IsUnderReplicated,
		"unreachable":      func(p *cluster.Partition) bool { return p.End < 0 },
		"offline-replica":  func(p *cluster.Partition) bool { return slices.Contains(p.OfflineReplicas, broker) },
	}
	if state != "" && inState[state] == nil {
		return s, invalid("%q is not a partition state; choose one of %s", state, strings.Join(slices.Sorted(maps.Keys(inState)), ", "))
	}
	s.narrow(topic, "of topic", func(p *cluster.Partition) bool { return p.Topic.Name == topic })
	s.narrow(index, "with the number", func(p *cluster.Partition) bool { return fmt.Sprint(p.Partition) == index })
	s.narrow(state, "in the state", inState[state])
	s.narrow(leader, "led by broker", func(p *cluster.Partition) bool { return fmt.Sprint(p.Leader) == leader })
	s.narrow(r.queried("broker"), "on broker", func(p *cluster.Partition) bool { return slices.Contains(p.Replicas, broker) })
	return s, cmp.Or(s.narrowToDisk(ctx, r, broker), s.narrowToTransaction(ctx, r))
}

func (s *selection) narrowToDisk(ctx context.Context, r *Request, broker int32) error {
	dir := r.Query.Get("dir")
	if dir == "" {
		return nil
	}
	disks, err := r.Kafka.Disks(ctx, r.state)
	sizes := r.state.SizesOn(lists.Filter(disks, func(d cluster.Disk) bool { return d.Broker == broker && d.Dir == dir }))
	s.narrow(dir, "in the directory", func(p *cluster.Partition) bool { return sizes.Of(p) >= 0 })
	return err
}

func (s *selection) narrowToTransaction(ctx context.Context, r *Request) error {
	id := r.Query.Get("transaction")
	if id == "" {
		return nil
	}
	found, err := readTransactions(ctx, r, func(other string) bool { return other == id })
	s.narrow(id, "in the transaction", func(p *cluster.Partition) bool { return len(found) > 0 && slices.Contains(found[0].partitions, p) })
	return err
}

func partitionList(ctx context.Context, r *Request, listed []*cluster.Partition) view.Section {
	sizes, err := r.Kafka.Sizes(ctx, r.state)
	table := view.Paged(r.Query, "partitions", "Topic, Partition, Leader, Replicas, In sync, Size on disk, End offset, Records/s", listed,
		func(p *cluster.Partition) view.Row {
			figures := view.Row{view.Bytes(sizes.Of(p)), offsetCell(p.End), rateCell(p.Rate, p.Active)}
			return slices.Concat(view.Row{topicLink(p.Topic.Name)}, replicaCells(p), figures)
		})
	return view.Section{Live: "partitions", Problem: incomplete("sizes", err), Table: table}
}

// replicaCells returns the columns Partition, Leader, Replicas and In sync. Their warnings link to
// the brokers page, where the cause can be found.
func replicaCells(p *cluster.Partition) view.Row {
	leader, isr := view.Label(fmt.Sprint(p.Leader)), view.Label(view.IDs(p.ISR))
	if p.IsOffline() {
		leader = view.Text("none").FoundBy("none offline").As(view.Bad).To("/brokers")
	} else if p.IsUnderReplicated() {
		isr = isr.FoundBy("under-replicated").As(view.Warn).To("/brokers")
	}
	index := view.Text(p.Partition).To("/topic/records", "name", p.Topic.Name, "partition", fmt.Sprint(p.Partition))
	return view.Row{index, leader, view.Label(view.IDs(p.Replicas)), isr}
}

func unreachableText(p *cluster.Partition) string {
	return fmt.Sprintf("Partition %d of %s has no leader that answers. Try again when it has one.", p.Partition, p.Topic.Name)
}

// warnUnreachable adds a warning that the leader of p does not respond. The warning links to all
// unreachable partitions of the topic.
func warnUnreachable(section *view.Section, p *cluster.Partition) {
	section.Problem = unreachableText(p)
	section.ProblemURL = view.URL("/partitions", "topic", p.Topic.Name, "state", "unreachable")
}
