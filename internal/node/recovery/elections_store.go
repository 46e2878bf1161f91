package recovery

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/tagged"
	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// After an unclean election of a tiered partition, the remote store may have newer records than the
// new leader. The leader then continues its log after the remote records. The code in this file
// only predicts that result, and reports it to the operator.

// storeState is what the brokers know of a partition's remote segments.
type storeState int

const (
	// noStore means that the topic is not tiered, or that the broker's release cannot compare its
	// log with the remote store.
	noStore      storeState = iota
	storeUnknown            // __remote_log_metadata is not available
	storeKnown
)

// storeCopy describes where the remote segments of a partition end.
type storeCopy struct {
	state storeState
	epoch int32
	end   int64
}

const (
	// storeTimeout is how long the command waits for the new leaders to start serving their
	// partitions.
	storeTimeout = 20 * time.Second
	storePoll    = 200 * time.Millisecond

	shownPartitions = 10
)

// askForCopies asks a running broker where the remote segments of its replicas end.
func (o ElectionOptions) askForCopies(ctx context.Context, b kmsg.MetadataResponseBroker, partitions []*leaderless) error {
	return o.listOffsets(ctx, b, partitions, request.LatestTiered,
		func(_ *leaderless, r *replica, answer kmsg.ListOffsetsResponseTopicPartition) {
			switch answer.ErrorCode {
			case 0:
				r.store = storeCopy{storeKnown, answer.LeaderEpoch, answer.Offset + 1}
			case kerr.OffsetNotAvailable.Code:
				r.store.state = storeUnknown
			}
		})
}

// store returns the end of the remote segments, according to the broker that will win the election.
func (p *leaderless) store() storeCopy {
	if w := p.winner(); w != nil {
		return w.store
	}
	return storeCopy{}
}

func (s storeCopy) String() string {
	switch {
	case s.state == storeUnknown:
		return "what the remote store has is not known, because " + ident.RemoteLogTopic + " is not available"
	case s.end == 0:
		return ident.RemoteLogTopic + " lists no remote segment of it"
	}
	return fmt.Sprintf("the remote store has the records before offset %d (leader epoch %d)", s.end, s.epoch)
}

func (r *replica) isBehindStore() bool {
	return r.store.end > 0 && (r.end == 0 || replica{epoch: r.store.epoch, end: r.store.end}.hasMoreThan(*r))
}

// describeContinuation checks whether the remote store may have newer records than w, the replica
// that will be elected. If so, it describes the election and the resulting data loss in the plan,
// and returns true.
func describeContinuation(plan *Plan, p *leaderless, w *replica, instead string) bool {
	s := w.store
	switch {
	case s.state == storeUnknown:
		add(&plan.Steps, "Let broker %d lead %s. If the remote store has newer records, it continues after them, when %s has its leaders.",
			w.broker, p, ident.RemoteLogTopic)
		add(&plan.Losses, "%s: the records that neither broker %d nor the remote store has. That may be all from offset %d on. %s",
			p, w.broker, w.end, instead)
	case w.isBehindStore():
		add(&plan.Steps, "Let broker %d lead %s, and continue after the remote store's last segment, at offset %d.", w.broker, p, s.end)
		add(&plan.Losses, "%s: the records from offset %d on, which were not copied to the remote store. %s", p, s.end, instead)
	default:
		return false
	}
	return true
}

// warnOfCutTransactions warns that an unclean election may leave transactions incomplete. The new
// leader's log may end where the last remote segment ends. A transaction that is open at that
// offset then loses its remaining records. The warning cannot name these transactions, because this
// command does not read the segment.
func warnOfCutTransactions(plan *Plan, elected []*leaderless) {
	if slices.ContainsFunc(elected, func(p *leaderless) bool { return p.store().state == storeUnknown || p.winner().isBehindStore() }) {
		add(&plan.Losses,
			"The end of each transaction that is open where the remote records end. A committed one stays committed, so consumers "+
				"may get only a part of it. This command and the log of the leader name them after the election.")
	}
}

// adviseOnCatalog adds advice to the plan if the election may lose records of
// __remote_log_metadata. Records in that topic prove that this cluster owns the remote store. If
// they are lost, the operator must restore the ownership with `gregor tiered claim`.
func (o ElectionOptions) adviseOnCatalog(plan *Plan, elected []*leaderless) {
	if slices.ContainsFunc(elected, func(p *leaderless) bool { return p.Topic == ident.RemoteLogTopic }) {
		add(&plan.Next,
			"%s may have lost records. If the brokers report remote_cluster_behind, they copy nothing until you claim the store again. Begin with %s",
			ident.RemoteLogTopic, words.Command("gregor", "tiered", "claim", "--bootstrap-server", o.Bootstrap[0], "--own-topics"))
	}
}

// awaitContinuations waits for the new leaders of tiered partitions. For each partition it prints
// the offset at which new records will be appended, or a note that the leader still waits for the
// remote store. It returns an error if a partition has fewer records than the election plan
// predicted.
func (o ElectionOptions) awaitContinuations(
	ctx context.Context, brokers []kmsg.MetadataResponseBroker, elected []*leaderless, w io.Writer,
) error {
	var short []string
	waiting := slices.DeleteFunc(slices.Clone(elected), func(p *leaderless) bool { return p.store().state == noStore })
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	for len(waiting) > 0 && clock.Sleep(ctx, storePoll) {
		for _, b := range brokers {
			serves := map[*leaderless]bool{}
			// A broker returns the start offset only once it serves the partition as leader. Errors
			// are ignored, because the loop asks again.
			_ = o.listOffsets(ctx, b, waiting, request.Earliest,
				func(p *leaderless, _ *replica, answer kmsg.ListOffsetsResponseTopicPartition) {
					serves[p] = answer.ErrorCode == 0
					if serves[p] && !reportContinuation(w, p, answer) {
						short = append(short, p.String())
					}
				})
			waiting = slices.DeleteFunc(waiting, func(p *leaderless) bool { return serves[p] })
		}
	}
	for _, p := range waiting {
		fmt.Fprintf(w, "%s still waits for the remote store or for %s, and goes on by itself when they answer. For the cause, run %s\n",
			p, ident.RemoteLogTopic, words.Command("gregor", "doctor", "--bootstrap-server", o.Bootstrap[0]))
	}
	if len(short) > 0 {
		return fmt.Errorf("the leaders serve, but may lack records that the remote store has of %s. Their logs have the cause. "+
			"gregor tiered restore --read-only --at can read those records in another cluster",
			words.SomeNamed("partition", short, shownPartitions))
	}
	return nil
}

// reportContinuation prints the offsets at which a new leader's log starts and ends, according to
// its ListOffsets response. It reports whether the log has the records that the election plan
// predicted.
func reportContinuation(w io.Writer, p *leaderless, answer kmsg.ListOffsetsResponseTopicPartition) (isAsPlanned bool) {
	var c log.Continuation
	text, _ := tagged.Value(&answer.UnknownTags, log.ContinuationTag)
	isKnown := json.Unmarshal(text, &c) == nil
	switch {
	case !isKnown:
		fmt.Fprintf(w, "%s is served from offset %d on.\n", p, answer.Offset)
		return true
	case !c.Compared:
		fmt.Fprintf(w,
			"%s was NOT compared with the remote store, because remote.log.recovery.timeout.ms has passed or tiered storage was switched off. "+
				"It goes on at offset %d.\n", p, c.End)
		return p.store().state == storeKnown && !p.winner().isBehindStore()
	}
	fmt.Fprintf(w, "%s was compared with the remote store, is served from offset %d on, and goes on at offset %d.\n",
		p, answer.Offset, c.End)
	for _, cut := range c.Cut {
		fmt.Fprintf(w, "%s: %s.\n", p, cut)
	}
	return !p.winner().isBehindStore() || c.End >= p.store().end
}
