package leave

import (
	"context"
	"errors"
	"slices"
	"time"

	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// CheckTrash checks whether removing the given nodes would lose a deleted topic that is still in
// the trash. Replicas in the trash cannot be reassigned. So it returns a *plan.Refusal if the nodes
// hold the last complete replica of one of the topic's partitions. It queries the brokers in turn
// until it finds one that supports the trash.
func CheckTrash(ctx context.Context, nodes []int32, brokers ...kmsg.Requestor) error {
	for _, broker := range brokers {
		err := checkTrashAt(ctx, broker, nodes, nil)
		if !errors.Is(err, trash.ErrUnsupported) {
			return err
		}
	}
	return nil
}

func checkKeepers(topics []trash.Topic, nodes []int32) error {
	stays := func(id int32) bool { return !slices.Contains(nodes, id) }
	allLeave := func(keepers []int32) bool { return len(keepers) > 0 && !slices.ContainsFunc(keepers, stays) }
	var names []string
	var expiresMs int64
	for _, t := range topics {
		if slices.ContainsFunc(t.Keepers, allLeave) {
			names = append(names, t.Name)
			expiresMs = max(expiresMs, t.ExpiresMs)
		}
	}
	if len(names) == 0 {
		return nil
	}
	command := func(verb string) string {
		return words.Command("gregor", "trash", verb, names[0], "--bootstrap-server", "HOST:PORT", "--execute")
	}
	return refuse("The last copy of records of the deleted %s is in the trash of %s, from where it cannot be moved. Wait until %s, "+
		"bring the topic back with `%s`, or give it up with `%s`.",
		words.SomeNamed("topic", slices.Compact(names), 5), named("broker", nodes),
		time.UnixMilli(expiresMs).UTC().Format(time.RFC3339), command("restore"), command("empty"))
}

// checkTrash is like CheckTrash, but retries after errors.
//
// If a single log directory is being decommissioned, it asks that directory's broker to list the
// trash. If dir is nil, it asks any broker. If that broker does not support the trash, it asks the
// nodes that are being decommissioned.
func (t timing) checkTrash(ctx context.Context, client run.Client, nodes []int32, dir *directory) error {
	return t.retry(ctx, "list the trash", func() error {
		if dir != nil {
			if err := checkTrashAt(ctx, client(dir.broker), nodes, dir); !errors.Is(err, trash.ErrUnsupported) {
				return err
			}
			return nil
		}
		cluster, err := request.Metadata(ctx, withTimeout(client(run.AnyBroker)))
		if err != nil {
			return err
		}
		brokers := []kmsg.Requestor{client(run.AnyBroker)}
		for _, b := range cluster.Brokers {
			if slices.Contains(nodes, b.NodeID) {
				brokers = append(brokers, client(b.NodeID))
			}
		}
		return CheckTrash(ctx, nodes, brokers...)
	})
}

// checkTrashAt asks one broker whether the nodes hold the last complete replica of a partition in
// the trash, and returns an error if so. If dir is not nil, only the replicas in that log directory
// count.
func checkTrashAt(ctx context.Context, broker kmsg.Requestor, nodes []int32, dir *directory) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	topics, err := trash.List(ctx, broker)
	if err != nil {
		return err
	}
	if dir == nil {
		return checkKeepers(topics, nodes)
	}
	logs, err := trash.LogsIn(ctx, broker, dir.path)
	if err != nil {
		return err
	}
	for _, t := range topics {
		for partition := range t.Keepers {
			if !logs[ident.TopicIDPartition{TopicID: t.ID, Partition: int32(partition)}] {
				t.Keepers[partition] = nil
			}
		}
	}
	return checkKeepers(topics, nodes)
}

// prepareTrash adds a warning if the decommissioning cannot finish, because it would remove the
// last copy of a deleted topic in the trash. Copies in an offline directory do not count.
//
// This is not an error, because the first two steps should run anyway:
//   - Cordon the nodes, so that they get no new topics, which could end up in the trash too.
//   - Move the replicas of live topics away, because they may be at risk.
func (p *Preview) prepareTrash(ctx context.Context, client run.Client, t Task) error {
	if t.LogDir != "" && (p.dir == nil || p.dir.offline) {
		return nil
	}
	err := previewTiming.checkTrash(ctx, client, t.Nodes, p.dir)
	if isRefused(err) {
		p.Notes = append(p.Notes, stopsAfterMoves+err.Error())
		return nil
	}
	return err
}
