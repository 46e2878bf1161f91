package recovery

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"gregor/internal/clock"
	"gregor/internal/metadata"
	"gregor/internal/words"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The remote store counts as a replica. The elected broker compares its log with it, so this file only says what to expect.

// storeState is what the brokers know of a partition's remote segments.
type storeState int

const (
	noStore      storeState = iota // or the brokers are of a version that does not use it
	storeUnknown                   // __remote_log_metadata is not available
	storeKnown
)

// storeCopy is the newest record in the store.
type storeCopy struct {
	state storeState
	epoch int32
	end   int64
}

const (
	// storePatience is how long the command waits for the elected brokers to serve.
	storePatience = 20 * time.Second
	storePoll     = 200 * time.Millisecond
)

// askForCopies asks a running broker what the store has of its replicas.
func (o ElectionOptions) askForCopies(ctx context.Context, b kmsg.MetadataResponseBroker, partitions []*leaderless) error {
	return o.listOffsets(ctx, b, partitions, latestTiered, func(_ *leaderless, r *replica, answer kmsg.ListOffsetsResponseTopicPartition) {
		switch answer.ErrorCode {
		case 0:
			r.store = storeCopy{storeKnown, answer.LeaderEpoch, answer.Offset + 1}
		case kerr.OffsetNotAvailable.Code:
			r.store.state = storeUnknown
		}
	})
}

// store returns what the winner of the election knows of the store.
func (p *leaderless) store() storeCopy {
	if w := p.winner(); w != nil {
		return w.store
	}
	return storeCopy{}
}

func (s storeCopy) String() string {
	switch {
	case s.state == storeUnknown:
		return "what the remote store has is not known, because " + metadata.RemoteLogTopic + " is not available"
	case s.end == 0:
		return metadata.RemoteLogTopic + " lists no remote segment of it"
	}
	return fmt.Sprintf("the remote store has the records before offset %d (leader epoch %d)", s.end, s.epoch)
}

// describeContinuation adds the step and the loss of a partition whose store may have more than its winner, and reports whether it has.
func describeContinuation(plan *Plan, p *leaderless, w *replica, instead string) bool {
	s := w.store
	switch {
	case s.state == storeUnknown:
		add(&plan.Steps, "Let broker %d lead %s. If the remote store has newer records, it continues after them, when %s has its leaders.",
			w.broker, p, metadata.RemoteLogTopic)
		add(&plan.Losses, "%s: the records that neither broker %d nor the remote store has. That may be all from offset %d on. %s",
			p, w.broker, w.end, instead)
	case s.end > 0 && (w.end == 0 || replica{epoch: s.epoch, end: s.end}.hasMoreThan(*w)):
		add(&plan.Steps, "Let broker %d lead %s, and continue after the remote store's last segment, at offset %d.", w.broker, p, s.end)
		add(&plan.Losses, "%s: the records from offset %d on, which were not copied to the remote store. %s", p, s.end, instead)
	default:
		return false
	}
	return true
}

// adviseOnCatalog adds the next step after a loss in __remote_log_metadata, which also proves who owns the store.
func (o ElectionOptions) adviseOnCatalog(plan *Plan, elected []*leaderless) {
	if slices.ContainsFunc(elected, func(p *leaderless) bool { return p.topic == metadata.RemoteLogTopic }) {
		add(&plan.Next, "%s may have lost records. If the brokers report remote_cluster_behind, they copy nothing until you claim the store again. Begin with %s",
			metadata.RemoteLogTopic, words.Command("gregor", "tiered", "claim", "--bootstrap-server", o.Bootstrap[0], "--own-topics"))
	}
}

// awaitContinuations says where the partitions with a store go on, or that they still wait for it.
func (o ElectionOptions) awaitContinuations(ctx context.Context, brokers []kmsg.MetadataResponseBroker, elected []*leaderless, w io.Writer) {
	waiting := slices.DeleteFunc(slices.Clone(elected), func(p *leaderless) bool { return p.store().state == noStore })
	ctx, cancel := context.WithTimeout(ctx, storePatience)
	defer cancel()
	for len(waiting) > 0 && clock.Sleep(ctx, storePoll) {
		for _, b := range brokers {
			serves := map[*leaderless]bool{}
			// Only a leader that serves tells its start. A broker that does not answer is asked again.
			_ = o.listOffsets(ctx, b, waiting, earliest, func(p *leaderless, _ *replica, answer kmsg.ListOffsetsResponseTopicPartition) {
				if answer.ErrorCode == 0 {
					serves[p] = true
					fmt.Fprintf(w, "%s was compared with the remote store, and is served from offset %d on.\n", p, answer.Offset)
				}
			})
			waiting = slices.DeleteFunc(waiting, func(p *leaderless) bool { return serves[p] })
		}
	}
	for _, p := range waiting {
		fmt.Fprintf(w, "%s still waits for the remote store or for %s, and goes on by itself when they answer. For the cause, run %s\n",
			p, metadata.RemoteLogTopic, words.Command("gregor", "doctor", "--bootstrap-server", o.Bootstrap[0]))
	}
}
