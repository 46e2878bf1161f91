package recovery

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"gregor/internal/base/selection"
	"gregor/internal/base/tagged"
	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Ask sends a request to the broker at an address.
type Ask func(ctx context.Context, addr string, req kmsg.Request) (kmsg.Response, error)

// ElectionOptions select the partitions that get a leader, and describe how to reach the cluster.
type ElectionOptions struct {
	Bootstrap []string // broker addresses; the first broker that responds is used
	Ask       Ask
	Topic     string // the text of a [selection.Selection]; "" selects all topics
	Partition *int32 // nil selects all partitions
}

// logState is what is known of a replica's log.
type logState int

const (
	brokerDown    logState = iota
	logUnreadable          // the log directory is offline
	logLost                // the disk or the log directory is gone
	logUnknown             // the broker runs a version that does not report its logs
	logPresent
)

type replica struct {
	broker int32
	state  logState
	epoch  int32 // the leader epoch of the last record, or -1 if the log is empty
	end    int64
	store  storeCopy // the end of the remote segments, according to this replica's broker

	// uncommitted is the log end offset minus the high watermark.
	uncommitted int64
	cleanSince  int32 // all elections after this leader epoch were clean
}

func (r replica) String() string {
	switch {
	case r.state == brokerDown:
		return fmt.Sprintf("broker %d is down", r.broker)
	case r.state == logUnreadable:
		return fmt.Sprintf("broker %d cannot read its log", r.broker)
	case r.state == logLost:
		return fmt.Sprintf("broker %d has lost its log", r.broker)
	case r.state == logUnknown:
		return fmt.Sprintf("broker %d does not tell where its log ends", r.broker)
	case r.end == 0:
		return fmt.Sprintf("broker %d has an empty log", r.broker)
	}
	return fmt.Sprintf("broker %d has the records before offset %d (leader epoch %d)", r.broker, r.end, r.epoch)
}

// leaderless is a partition without a leader.
type leaderless struct {
	ident.TopicPartition
	replicas []replica
}

// winner predicts which replica the controller chooses in an unclean election, or returns nil. It
// mirrors electLive in package controller.
func (p *leaderless) winner() *replica {
	var best *replica
	for i, r := range p.replicas {
		if r.state == logPresent && (best == nil || r.hasMoreThan(*best)) {
			best = &p.replicas[i]
		}
	}
	if best != nil && best.end > 0 {
		return best
	}
	return cmp.Or(p.first(logUnknown), best, p.first(logLost))
}

func (r replica) hasMoreThan(other replica) bool {
	if r.epoch != other.epoch && r.epoch >= 0 && other.epoch >= 0 {
		return r.epoch > other.epoch
	}
	return r.end > other.end
}

func (p *leaderless) first(state logState) *replica {
	if i := slices.IndexFunc(p.replicas, func(r replica) bool { return r.state == state }); i >= 0 {
		return &p.replicas[i]
	}
	return nil
}

// PrepareElections plans an unclean election for each partition that has no leader. Like Prepare it
// changes nothing, and always returns a plan. The error wraps ErrNotNeeded if all selected
// partitions have a leader.
func PrepareElections(ctx context.Context, o ElectionOptions) (*Plan, error) {
	plan := &Plan{}
	via, cluster, err := o.metadata(ctx)
	if err != nil {
		return plan, err
	}
	partitions, err := o.leaderless(cluster)
	if err != nil {
		return plan, err
	}
	for _, b := range cluster.Brokers {
		if err := o.askForLogs(ctx, b, partitions); err != nil {
			return plan, fmt.Errorf(
				"broker %d counts as running, but does not tell what its logs have: %w. Nothing is decided without it; try again when it answers, or when it is fenced",
				b.NodeID, err)
		}
	}
	var electable []*leaderless
	for _, p := range partitions {
		if describeElection(plan, p) {
			electable = append(electable, p)
		}
	}
	if len(electable) == 0 {
		return plan, errors.New("none of these partitions has a replica that can lead")
	}
	add(&plan.Next, "Reset the consumer groups that had read beyond the new end of a partition: "+
		"gregor consumer-groups --bootstrap-server HOST:PORT --group GROUP --topic TOPIC:PARTITION --reset-offsets --to-offset OFFSET --execute")
	add(&plan.Next, "A replica that comes back follows the new leader, and sets aside the committed records that the leader lacks.")
	o.adviseOnCatalog(plan, electable)
	warnOfCutTransactions(plan, electable)
	warnOfUnknownResults(ctx, plan, o.Ask.to(via), electable)
	plan.execute = func(ctx context.Context, w io.Writer) error {
		if err := o.elect(ctx, via, electable, w); err != nil {
			return err
		}
		return o.awaitContinuations(ctx, cluster.Brokers, electable, w)
	}
	return plan, nil
}

func (o ElectionOptions) metadata(ctx context.Context) (via string, cluster *kmsg.MetadataResponse, err error) {
	err = errors.New("no address of a broker is given")
	for _, addr := range o.Bootstrap {
		if cluster, err = request.AllMetadata(ctx, o.Ask.to(addr)); err == nil {
			return addr, cluster, nil
		}
	}
	return "", nil, err
}

func (o ElectionOptions) leaderless(cluster *kmsg.MetadataResponse) (partitions []*leaderless, err error) {
	selected, err := selection.Parse(o.Topic)
	if err != nil {
		return nil, err
	}
	var names, matched []string // matched has the topic of each selected partition.
	for _, t := range cluster.Topics {
		if t.Topic == nil {
			continue
		}
		names = append(names, *t.Topic)
		for _, p := range t.Partitions {
			if !selected.Matches(*t.Topic) || o.Partition != nil && *o.Partition != p.Partition {
				continue
			}
			matched = append(matched, *t.Topic)
			if p.Leader >= 0 {
				continue
			}
			l := &leaderless{TopicPartition: ident.TopicPartition{Topic: *t.Topic, Partition: p.Partition}}
			for _, id := range p.Replicas {
				l.replicas = append(l.replicas, replica{broker: id})
			}
			partitions = append(partitions, l)
		}
	}
	if err := selected.CheckExclusions(names); err != nil {
		return nil, err
	}
	switch unmatched := selected.Unmatched(matched); {
	case len(matched) == 0 && o.Partition != nil:
		return nil, fmt.Errorf("there is no partition %s-%d, or this user may not describe it", o.Topic, *o.Partition)
	case len(unmatched) > 0:
		return nil, fmt.Errorf("there is no topic %s, or this user may not describe it", strings.Join(unmatched, ", "))
	case len(partitions) == 0:
		return nil, fmt.Errorf("%w: no partition is without a leader (%d checked)", ErrNotNeeded, len(matched))
	}
	slices.SortFunc(partitions, func(a, b *leaderless) int { return a.Compare(b.TopicPartition) })
	return partitions, nil
}

// askForLogs asks a running broker for the end offsets of its replicas of the partitions, both
// locally and in the remote store.
func (o ElectionOptions) askForLogs(ctx context.Context, b kmsg.MetadataResponseBroker, partitions []*leaderless) error {
	err := o.listOffsets(ctx, b, partitions, request.Latest,
		func(_ *leaderless, r *replica, answer kmsg.ListOffsetsResponseTopicPartition) {
			switch answer.ErrorCode {
			case 0:
				r.state, r.epoch, r.end = logPresent, answer.LeaderEpoch, answer.Offset
				if value, _ := tagged.Value(&answer.UnknownTags, log.HighWatermarkTag); len(value) == 8 {
					r.uncommitted = r.end - int64(binary.BigEndian.Uint64(value))
				}
				if value, _ := tagged.Value(&answer.UnknownTags, log.CleanSinceTag); len(value) == 4 {
					r.cleanSince = int32(binary.BigEndian.Uint32(value))
				}
			case kerr.LogDirNotFound.Code:
				r.state = logLost
			case kerr.KafkaStorageError.Code:
				r.state = logUnreadable
			default:
				r.state = logUnknown
			}
		})
	if err != nil {
		return err
	}
	return o.askForCopies(ctx, b, partitions)
}

// listOffsets sends ListOffsets to a broker for the partitions that it has a replica of, and calls
// take with each result.
func (o ElectionOptions) listOffsets(ctx context.Context, b kmsg.MetadataResponseBroker, partitions []*leaderless, timestamp int64,
	take func(*leaderless, *replica, kmsg.ListOffsetsResponseTopicPartition),
) error {
	asked := map[ident.TopicPartition]*leaderless{}
	for _, p := range partitions {
		if p.replicaOn(b.NodeID) != nil {
			asked[p.TopicPartition] = p
		}
	}
	if len(asked) == 0 {
		return nil
	}
	req := request.NewListOffsets(timestamp, ident.SortedPartitions(asked)...)
	req.ReplicaID = request.DebuggingReplica
	listed, err := request.ListOffsets(ctx, o.Ask.to(net.JoinHostPort(b.Host, fmt.Sprint(b.Port))), req)
	for _, name := range ident.SortedPartitions(listed) {
		if p := asked[name]; p != nil {
			take(p, p.replicaOn(b.NodeID), listed[name])
		}
	}
	return err
}

func (p *leaderless) replicaOn(broker int32) *replica {
	if i := slices.IndexFunc(p.replicas, func(r replica) bool { return r.broker == broker }); i >= 0 {
		return &p.replicas[i]
	}
	return nil
}

// describeElection adds a partition to a plan, and reports whether it can get a leader.
func describeElection(plan *Plan, p *leaderless) bool {
	var states []string
	var absent []int32
	for _, r := range p.replicas {
		states = append(states, r.String())
		if r.state < logUnknown {
			absent = append(absent, r.broker)
		}
	}
	if s := p.store(); s.state != noStore {
		states = append(states, s.String())
	}
	found := fmt.Sprintf("%s has no leader: %s.", p, strings.Join(states, "; "))
	w := p.winner()
	if w == nil {
		add(&plan.Found,
			"%s No replica can lead. Start one of its brokers. If a machine is gone for good, start a broker with the same node.id and "+
				"an empty directory. If a disk is, put a directory with only the file %s in its place. Then run this again.",
			found, logfile.NewDiskFile)
		return false
	}
	add(&plan.Found, "%s", found)
	instead := "If a broker can be started or a disk mounted, do that instead."
	if len(absent) > 0 && !w.isBehindStore() {
		describeDivergence(plan, p, w)
	}
	if describeContinuation(plan, p, w, instead) {
		return true
	}
	switch {
	case w.state == logLost:
		add(&plan.Steps, "Give %s up: broker %d leads it with an empty log.", p, w.broker)
		add(&plan.Losses, "%s: ALL RECORDS. It begins again at offset 0. %s", p, instead)
	case w.state == logUnknown:
		add(&plan.Steps, "Let broker %d lead %s.", w.broker, p)
		add(&plan.Losses, "%s: the records that broker %d lacks. Their number is not known.", p, w.broker)
	case len(absent) == 0:
		add(&plan.Steps, "Let broker %d lead %s. No other replica has more.", w.broker, p)
	case w.end == 0:
		add(&plan.Steps, "Let broker %d lead %s with its empty log.", w.broker, p)
		add(&plan.Losses, "%s: ALL RECORDS that were on %s. %s", p, words.Named("broker", absent), instead)
	default:
		add(&plan.Steps, "Let broker %d lead %s.", w.broker, p)
		add(&plan.Losses, "%s: the records from offset %d on, if there were any on %s. %s",
			p, w.end, words.Named("broker", absent), instead)
	}
	return true
}

// describeDivergence warns in the plan if electing replica w may lose records even below w's end
// offset. An unavailable replica may have different records at those offsets, in two cases:
//   - An unclean election may have happened since w received its last record.
//   - w has records above its high watermark.
func describeDivergence(plan *Plan, p *leaderless, w *replica) {
	if w.end > 0 && max(w.epoch, 0) < w.cleanSince {
		add(&plan.Losses, "%s: any records that were written after the last one of broker %d, even below offset %d. "+
			"An election since then may have been unclean, and have used those offsets again.", p, w.broker, w.end)
	}
	if w.uncommitted > 0 {
		add(&plan.Losses, "%s: any other records that a later leader had at the offsets %d to %d. Broker %d keeps its own there, "+
			"but does not know whether they were committed.", p, w.end-w.uncommitted, w.end-1, w.broker)
	}
}

func (o ElectionOptions) elect(ctx context.Context, via string, partitions []*leaderless, w io.Writer) error {
	var names []ident.TopicPartition
	for _, p := range partitions {
		names = append(names, p.TopicPartition)
	}
	resp, err := request.NewElectLeaders(request.UncleanElection, names, 20_000).RequestWith(ctx, o.Ask.to(via))
	if err != nil {
		return fmt.Errorf("the elections may or may not have been done: %w", err)
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return fmt.Errorf("the cluster has refused the elections: %w", err)
	}
	remaining := len(partitions)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			switch err := kerr.ErrorForCode(p.ErrorCode); {
			case err == nil:
				remaining--
				fmt.Fprintf(w, "%s-%d has a leader now.\n", t.Topic, p.Partition)
			case errors.Is(err, kerr.ElectionNotNeeded):
				remaining--
				fmt.Fprintf(w, "%s-%d has got a leader meanwhile, without this election.\n", t.Topic, p.Partition)
			default:
				fmt.Fprintf(w, "%s-%d was not elected: %v\n", t.Topic, p.Partition, err)
			}
		}
	}
	if remaining > 0 {
		return fmt.Errorf("no leader was elected for %s", words.Count(remaining, "partition"))
	}
	return nil
}
