package pages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// topic returns the named topic. If the cached cluster state lacks the topic, the cache is
// refreshed first, unless the request is an automatic update of an open page.
func (r *Request) topic(ctx context.Context, name string) (*cluster.Topic, error) {
	if r.state.Topic(name) == nil && !r.Live {
		if err := r.refresh(ctx); err != nil {
			return nil, err
		}
	}
	if t := r.state.Topic(name); t != nil {
		return t, nil
	}
	return nil, missing("topic", name)
}

func partitionOf(t *cluster.Topic, text string) (*cluster.Partition, error) {
	index, err := number[int32]("the partition", text)
	if err == nil && t.Partition(index) == nil {
		err = invalid("topic %s has the partitions 0 to %d, not %d", t.Name, len(t.Partitions)-1, index)
	}
	return t.Partition(index), err
}

// partitionsOf returns the partition of t whose number is text, or all partitions if text is empty.
func partitionsOf(t *cluster.Topic, text string) ([]*cluster.Partition, error) {
	if text == "" {
		return t.Partitions, nil
	}
	p, err := partitionOf(t, text)
	return []*cluster.Partition{p}, err
}

// topicPage sets the title and tabs of a topic's page, and returns the topic.
func topicPage(ctx context.Context, r *Request, p *view.Page) (*cluster.Topic, error) {
	t, err := r.topic(ctx, r.name())
	if err == nil {
		p.Title = t.Name
		p.Tabs = []view.Link{
			r.tab("Partitions", "/topic"), r.tab("Records", "/topic/records"),
			r.tab("Produce", "/topic/produce"), r.tab("Settings", "/topic/settings"),
			r.tab("Refusals", "/topic/refusals"), r.tab("Delete records", "/topic/delete-records"),
		}
		if r.Schemas != nil {
			p.Tabs = slices.Insert(p.Tabs, 3, r.tab("Subjects", "/topic/schemas"))
		}
	}
	return t, err
}

func topic(ctx context.Context, r *Request, p *view.Page) error {
	t, err := topicPage(ctx, r, p)
	if err != nil {
		return err
	}
	isCopy := noteReadOnlyCopy(ctx, r, p, t.Name)
	columns := "Partition, Leader, Replicas, In sync, First offset, End offset, Records/s"
	lags := r.Kafka.CopyLags(ctx, r.state, t)
	if len(lags) > 0 {
		columns += ", First local offset, Copy lag"
	}
	starts := r.Kafka.Offsets(ctx, r.state, t.Partitions, request.Earliest)
	localStarts := r.Kafka.Offsets(ctx, r.state, slices.Collect(maps.Keys(lags)), request.EarliestLocal)
	table := view.Paged(r.Query, "partitions", columns, t.Partitions,
		func(p *cluster.Partition) view.Row {
			row := append(replicaCells(p), offsetCell(starts.Of(p)), offsetCell(p.End), rateCell(p.Rate, p.Active))
			if len(lags) > 0 {
				row = append(row, offsetCell(localStarts.Of(p)), view.Count(lags.Of(p)))
			}
			return row
		})
	facts := topicFacts(ctx, r, t)
	if len(lags) > 0 {
		var total int64
		for _, lag := range lags {
			total += lag
		}
		facts = append(facts, view.NewFact("Copy lag in offsets", view.Count(total)))
	}
	p.Add(view.Section{Live: "summary", Facts: facts}, view.Section{Live: "partitions", Table: table})
	deletion := deletionNote(r, t.Name)
	if isCopy {
		deletion += " A mirror that follows then copies what the source still has."
	} else {
		p.Add(view.Act("add-partitions", "Add partitions", "Keys will go to other partitions than before. Partitions cannot be removed.",
			view.Input("partitions", "Partitions in all", "", "")).Confirmed(t.Name))
	}
	p.Add(view.Act("delete-topic", "Delete topic", deletion).Confirmed(t.Name))
	return nil
}

// deletionNote says whether a topic can be restored after its deletion.
func deletionNote(r *Request, topic string) string {
	retentionMs := r.Node.TrashRetentionMs()
	switch {
	case metadata.SkipsTrash(topic):
		return "The deletion is final, because the trash keeps no internal topics. All its records are lost."
	case retentionMs == 0:
		return "The deletion is final, and all its records are lost. To keep deleted topics in the trash, set " +
			metadata.TrashRetentionKey + " for all brokers."
	}
	return "You can restore it from the trash for " + durationText(retentionMs) + ", unless a disk needs the space sooner."
}

// topicFacts returns the summary of a topic, such as its size and its consumer groups. It ignores
// failures to fetch these, because the linked detail pages show the errors.
func topicFacts(ctx context.Context, r *Request, t *cluster.Topic) []view.Fact {
	sizes, _ := r.Kafka.Sizes(ctx, r.state)
	readings, _ := r.Kafka.Readings(ctx, r.state)
	return []view.Fact{
		view.NewFact("Partitions", view.Count(len(t.Partitions))),
		view.NewFact("Size on disk", view.Bytes(sizes.Of(t.Partitions...)).To("/partitions", "topic", t.Name)),
		view.NewFact("Records per second", rateCell(t.Rate, t.Active)),
		view.NewFact("Read by", readersCell(readings, t.Name)),
		view.NewFact("Replication", health(t.Offline, t.UnderReplicated, "topic", t.Name)),
	}
}

// offsetCell formats an offset without thousands separators, so that users can copy it.
func offsetCell(offset int64) view.Cell {
	if offset < 0 {
		return view.Count(offset)
	}
	return view.Label(fmt.Sprint(offset)).SortedAs(float64(offset))
}

func addPartitions(ctx context.Context, r *Request) error {
	count, err := number[int32]("the number of partitions", r.field("partitions"))
	if err = cmp.Or(err, r.confirmed(r.name())); err != nil {
		return err
	}
	req := kmsg.CreatePartitionsRequest{
		Topics:        []kmsg.CreatePartitionsRequestTopic{{Topic: r.name(), Count: count}},
		TimeoutMillis: changeTimeoutMs,
	}
	resp, err := req.RequestWith(ctx, r.Kafka)
	if err != nil {
		return err
	}
	return cluster.Refusal(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}

func deleteTopic(ctx context.Context, r *Request) error {
	if err := r.confirmed(r.name()); err != nil {
		return err
	}
	req := kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new(r.name())}}, TimeoutMillis: changeTimeoutMs}
	resp, err := req.RequestWith(ctx, r.Kafka)
	if err != nil {
		return err
	}
	r.next = view.URL("/topics")
	return cluster.Refusal(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}
