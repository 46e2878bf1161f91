package pages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// move is a partition on its way to other brokers.
type move struct {
	kmsg.ListPartitionReassignmentsResponseTopicPartition
	topic string
}

type replica struct {
	topic             string
	partition, broker int32
}

func reassignments(ctx context.Context, r *Request, p *view.Page) error {
	running, err := request.ListReassignments(ctx, r.Kafka, changeTimeoutMs, cluster.Refusal)
	if err != nil {
		return err
	}
	var moves []move
	for _, tp := range ident.SortedPartitions(running) {
		moves = append(moves, move{running[tp], tp.Topic})
	}
	sizes, err := replicaSizes(ctx, r, moves)
	table := view.Paged(r.Query, "reassignments", "Topic, Partition, Replicas, Adding, Removing, Size, Copied",
		moves, func(m move) view.Row {
			var whole, copied int64
			for _, id := range m.Replicas {
				whole = max(whole, sizes[replica{m.topic, m.Partition, id}])
			}
			for _, id := range m.AddingReplicas {
				copied += sizes[replica{m.topic, m.Partition, id}]
			}
			return view.Row{
				topicLink(m.topic), view.Text(m.Partition), view.Text(view.IDs(m.Replicas)), view.Text(view.IDs(m.AddingReplicas)),
				view.Text(view.IDs(m.RemovingReplicas)), view.Bytes(whole), view.Bar(copied, whole*int64(len(m.AddingReplicas))),
			}
		})
	topic, partition := view.Input("topic", "Topic", "", ""), view.Input("partition", "Partition", "", "")
	p.Add(view.Section{Live: "reassignments", Problem: problem(err), Table: table},
		view.Act("reassign", "Move partition",
			"The first broker is the preferred leader. Other replicas are deleted when these are in sync.",
			topic, partition, view.Input("brokers", "Brokers", "", "1, 2, 3"),
			view.Input("confirm", "Type the topic again to confirm", "", "")),
		view.Act("cancel-reassignment", "Cancel reassignment", "The partition keeps the replicas that it had before.", topic, partition))
	return nil
}

func replicaSizes(ctx context.Context, r *Request, moves []move) (map[replica]int64, error) {
	if len(moves) == 0 {
		return nil, nil
	}
	dirs, err := r.Kafka.Disks(ctx, r.state)
	sizes := map[replica]int64{}
	for _, d := range dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if !p.IsFuture {
					sizes[replica{t.Topic, p.Partition, d.Broker}] = p.Size
				}
			}
		}
	}
	return sizes, err
}

func reassign(ctx context.Context, r *Request) error {
	var replicas []int32
	for field := range strings.FieldsSeq(strings.ReplaceAll(r.field("brokers"), ",", " ")) {
		id, err := number[int32]("a broker", field)
		if err != nil {
			return err
		}
		replicas = append(replicas, id)
	}
	if replicas == nil {
		return invalid("name the brokers that should have the partition, such as 1, 2, 3")
	}
	if err := r.confirmed(r.field("topic")); err != nil {
		return err
	}
	return assignReplicas(ctx, r, replicas)
}

func cancelReassignment(ctx context.Context, r *Request) error { return assignReplicas(ctx, r, nil) }

func assignReplicas(ctx context.Context, r *Request, replicas []int32) error {
	index, err := number[int32]("the partition", r.field("partition"))
	if err != nil {
		return err
	}
	p := ident.TopicPartition{Topic: r.field("topic"), Partition: index}
	req := request.NewReassign(map[ident.TopicPartition][]int32{p: replicas}, changeTimeoutMs)
	results, err := request.Reassign(ctx, r.Kafka, req, cluster.Refusal)
	return cmp.Or(err, results[p])
}

func electPreferred(ctx context.Context, r *Request) error {
	resp, err := (&kmsg.ElectLeadersRequest{TimeoutMillis: changeTimeoutMs}).RequestWith(ctx, r.Kafka)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := cluster.Refusal(p.ErrorCode, p.ErrorMessage); err != nil && !errors.Is(err, kerr.ElectionNotNeeded) {
				return fmt.Errorf("partition %d of %s keeps its leader: %w", p.Partition, t.Topic, err)
			}
		}
	}
	return cluster.Refusal(resp.ErrorCode, nil)
}
