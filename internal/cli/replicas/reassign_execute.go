package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/cli/input"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type executeOptions struct {
	additional            bool
	throttle, dirThrottle int64 // bytes per second, or negative for no throttle
	keepFactor            bool
}

// execute starts the reassignments of a validated plan.
func (c *reassigner) execute(ctx context.Context, plan *reassignment, o executeOptions) error {
	running, err := request.ListReassignments(ctx, c, tool.RequestTimeoutMs, tool.Answer)
	if err != nil {
		return err
	}
	if !o.additional && len(running) > 0 {
		return plainError{
			"Cannot execute because there is an existing partition assignment.  Use --additional to override this and create a new partition assignment in addition to the existing one. The --additional flag can also be used to change the throttle by resubmitting the current reassignment.",
		}
	}
	proposed := plan.assignment()
	if err := c.knownBrokers(ctx, proposed); err != nil {
		return err
	}
	if o.keepFactor {
		if err := c.canKeepFactor(ctx); err != nil {
			return err
		}
	}
	current, err := c.assignmentOfPartitions(ctx, plan)
	if err != nil {
		return err
	}
	dirs, err := c.currentDirs(ctx, current)
	if err != nil {
		return err
	}
	c.warnOfDifferences(ctx, current, proposed)
	fmt.Fprintf(c.IO.Out,
		"Current partition replica assignment\n\n%s\n\nSave this to use as the --reassignment-json-file option during rollback\n",
		input.JSONText(current.file(dirs)))
	if o.throttle >= 0 || o.dirThrottle >= 0 {
		fmt.Fprintln(c.IO.Out,
			"Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.")
	}
	if o.throttle >= 0 {
		if err := c.throttle(ctx, movesOf(running, proposed, current), o.throttle); err != nil {
			return err
		}
	}
	if o.dirThrottle >= 0 {
		if err := c.throttleDirs(ctx, plan.moves, o.dirThrottle); err != nil {
			return err
		}
	}
	failed, err := c.alterReassignments(ctx, proposed, o.keepFactor)
	if err != nil {
		return err
	}
	if len(failed) > 0 {
		return plainError{"Error reassigning partition(s):\n" + partitionErrors(failed)}
	}
	fmt.Fprintf(c.IO.Out, "Successfully started partition reassignment%s for %s\n",
		tool.Plural(len(plan.partitions)), tool.Join(plan.names(), ","))
	return c.startMoves(ctx, plan.moves)
}

func partitionErrors(failed map[ident.TopicPartition]error) string {
	var lines []string
	for _, tp := range ident.SortedPartitions(failed) {
		lines = append(lines, fmt.Sprintf("%s: %s", tp, failed[tp]))
	}
	return strings.Join(lines, "\n")
}

// knownBrokers returns an error if proposed uses a broker that is unknown or down.
func (c *reassigner) knownBrokers(ctx context.Context, proposed assignment) error {
	up, err := c.BrokerIDs(ctx)
	if err != nil {
		return err
	}
	for _, tp := range ident.SortedPartitions(proposed) {
		for _, id := range proposed[tp] {
			if !slices.Contains(up, id) {
				return fmt.Errorf("Unknown broker id %d", id)
			}
		}
	}
	return nil
}

// canKeepFactor returns an error if the cluster is too old for --disallow-replication-factor-change
// (KIP-860), because such a cluster would silently ignore the option.
func (c *reassigner) canKeepFactor(ctx context.Context) error {
	resp, err := request.APIVersions(ctx, c, "gregor", tool.KafkaVersion, tool.Answer)
	if err != nil || request.Supports(resp, kmsg.AlterPartitionAssignments, 1) {
		return err
	}
	return errors.New("the cluster is too old for --disallow-replication-factor-change")
}

// assignmentOfPartitions returns the current replicas of the plan's partitions.
func (c *reassigner) assignmentOfPartitions(ctx context.Context, plan *reassignment) (assignment, error) {
	all, err := c.assignmentOf(ctx, plan.topics())
	if err != nil {
		return nil, err
	}
	current := assignment{}
	var missing []ident.TopicPartition
	for _, tp := range plan.names() {
		if replicas, ok := all[tp]; ok {
			current[tp] = replicas
		} else {
			missing = append(missing, tp)
		}
	}
	if missing != nil {
		return nil, unknownTopic{"Unable to find partition: " + tool.Join(missing, ", ")}
	}
	return current, nil
}

// alterReassignments starts reassignments, and returns the error of each partition that failed. A
// nil replica list cancels a reassignment.
func (c *reassigner) alterReassignments(ctx context.Context, to assignment, keepFactor bool) (map[ident.TopicPartition]error, error) {
	req := request.NewReassign(to, tool.RequestTimeoutMs)
	req.AllowReplicationFactorChange = !keepFactor
	results, err := request.Reassign(ctx, c, req, tool.Answer)
	if results == nil {
		return nil, err
	}
	// Kafka's tool reports the error code of the whole response once for each partition.
	failed := map[ident.TopicPartition]error{}
	for tp := range to {
		if err := cmp.Or(err, results[tp]); err != nil {
			failed[tp] = err
		}
	}
	return failed, nil
}

const movePause = 100 * time.Millisecond

// startMoves starts moves between log directories. It retries until c.timeout, because a newly
// assigned replica cannot be moved before its broker has created it.
func (c *reassigner) startMoves(ctx context.Context, moves map[topicReplica]string) error {
	left := maps.Clone(moves)
	for deadline := time.Now().Add(c.timeout); len(left) > 0; {
		done, err := c.alterDirs(ctx, left)
		if err != nil {
			return err
		}
		for _, r := range done {
			fmt.Fprintf(c.IO.Out, "Successfully started moving log directory to %s for replica %s with broker %d \n",
				left[r], r.TopicPartition, r.broker)
			delete(left, r)
		}
		switch {
		case len(left) == 0:
			return nil
		case !time.Now().Before(deadline):
			return plainError{
				fmt.Sprintf("Timed out before log directory move%s could be started for: %s",
					tool.Plural(len(left)), tool.Join(sortedReplicas(left), ",")),
			}
		}
		if !clock.Sleep(ctx, movePause) {
			return ctx.Err()
		}
	}
	return nil
}

// alterDirs sends AlterReplicaLogDirs to each broker, and returns the replicas whose moves were
// accepted. A replica that does not exist on its broker yet is left out, without an error.
func (c *reassigner) alterDirs(ctx context.Context, moves map[topicReplica]string) ([]topicReplica, error) {
	var taken []topicReplica
	replicas := sortedReplicas(moves)
	for len(replicas) > 0 {
		broker := replicas[0].broker
		end := slices.IndexFunc(replicas, func(r topicReplica) bool { return r.broker != broker })
		if end < 0 {
			end = len(replicas)
		}
		raw, err := c.Seeds.Broker(int(broker)).RetriableRequest(ctx, alterDirsRequest(replicas[:end], moves))
		if err != nil {
			return nil, fmt.Errorf("broker %d: %w", broker, err)
		}
		for _, t := range raw.(*kmsg.AlterReplicaLogDirsResponse).Topics {
			for _, p := range t.Partitions {
				r := topicReplica{ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}, broker}
				switch err := tool.Answer(p.ErrorCode, nil); {
				case err == nil:
					taken = append(taken, r)
				case !errors.Is(err, kerr.ReplicaNotAvailable):
					return nil, fmt.Errorf("Failed to alter dir for %s: %w", r, err)
				}
			}
		}
		replicas = replicas[end:]
	}
	slices.SortFunc(taken, compareReplicas)
	return taken, nil
}

func alterDirsRequest(replicas []topicReplica, moves map[topicReplica]string) *kmsg.AlterReplicaLogDirsRequest {
	byDir := map[string][]ident.TopicPartition{}
	for _, r := range replicas {
		byDir[moves[r]] = append(byDir[moves[r]], r.TopicPartition)
	}
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	for dir, partitions := range byDir {
		d := kmsg.AlterReplicaLogDirsRequestDir{Dir: dir}
		ident.ByTopic(partitions, func(topic string, ids []int32) {
			d.Topics = append(d.Topics, kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: topic, Partitions: ids})
		})
		req.Dirs = append(req.Dirs, d)
	}
	return req
}
