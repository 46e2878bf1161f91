package leave

import (
	"context"
	"errors"
	"math"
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

// needsNodes reports whether the nodes may have the last complete replica of one of t's partitions.
// A replica on another broker is a substitute only if that broker has confirmed its log. Replicas
// in the trash do not fetch, so what a power failure has taken from one never comes back.
func needsNodes(t trash.Topic, nodes []int32) bool {
	leaves := func(id int32) bool { return slices.Contains(nodes, id) }
	for partition, keepers := range t.Keepers {
		unconfirmed := t.Unconfirmed[int32(partition)]
		isSubstitute := func(id int32) bool { return !leaves(id) && !slices.Contains(unconfirmed, id) }
		if len(keepers) == 0 || slices.ContainsFunc(keepers, isSubstitute) {
			continue
		}
		// Without a confirmed log, even a replica that was behind may be the longest.
		if slices.ContainsFunc(slices.Concat(keepers, unconfirmed), leaves) {
			return true
		}
	}
	return false
}

func checkKeepers(topics []trash.Topic, nodes []int32) error {
	var names []string
	var expiresMs int64
	for _, t := range topics {
		if needsNodes(t, nodes) {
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
	wait := "Wait until " + time.UnixMilli(expiresMs).UTC().Format(time.RFC3339) + ","
	if expiresMs == math.MaxInt64 {
		wait = "The topic does not expire, so"
	}
	return refuse("The last copy of records of the deleted %s may be in the trash of %s, from where it cannot be moved. "+
		"No other broker has confirmed a complete copy. %s bring the topic back with `%s`, or give it up with `%s`.",
		words.SomeNamed("topic", slices.Compact(names), 5), named("broker", nodes), wait, command("restore"), command("empty"))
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
