package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/protocol/request"
)

// movesPerSlot times Options.Parallel is the maximum number of running replica moves, including the
// stuck ones. Stuck moves need a limit too, because they may all resume at once.
const movesPerSlot = 4

// flagStuckMoves flags moves without recent progress as stuck, so that queued moves can start.
// Stuck moves keep running, and keep the data that they have copied.
func (r *runner) flagStuckMoves(now time.Time) {
	// While the throttle is saturated, an idle move may just be waiting for bandwidth, and starting
	// more moves would not help.
	limit := r.limiter.lowest()
	copied, _ := r.meter.rates()
	isThrottled := r.meter.isLimitedBy(limit) || limit > 0 && copied >= limit/2
	var stuck []*move
	for _, m := range r.running {
		m.advanced = cmp.Or(m.advanced, now)
		switch {
		case now.Sub(m.advanced) < r.o.StallTimeout/8:
			m.stuck = false
		case !m.stuck && (!isThrottled || !m.blockedSince.IsZero()):
			m.stuck = true
			stuck = append(stuck, m)
		}
	}
	if len(stuck) > 0 && len(r.queue) > 0 {
		r.say("Other moves go ahead of %s, for which there is no progress.", someOf(partitionsOf(stuck)))
		postponeAlike(r.queue, stuck)
	}
}

// postponeAlike sorts the queue of replica moves so that the ones likely to get stuck come last.
// These have something in common with the stuck moves: a topic, a broker or the use of tiered
// storage. For example, if the remote store is unreachable, the moves that do not need it go first.
func postponeAlike(queue, stuck []*move) {
	topics := map[string]bool{}
	senders := map[int32]bool{}
	receivers := map[int32]bool{}
	allTiered := true
	for _, m := range stuck {
		topics[m.Topic] = true
		senders[m.from[0]] = true
		for _, id := range m.receivers() {
			receivers[id] = true
		}
		allTiered = allTiered && m.tiered
	}
	for _, m := range queue {
		sharesReceiver := slices.ContainsFunc(m.receivers(), func(id int32) bool { return receivers[id] })
		for weight, shares := range []bool{senders[m.from[0]], sharesReceiver, topics[m.Topic], allTiered && m.tiered} {
			if shares {
				m.stuckSimilarity += 1 << weight
			}
		}
	}
	slices.SortStableFunc(queue, func(a, b *move) int { return cmp.Compare(a.stuckSimilarity, b.stuckSimilarity) })
}

// giveUpStalled cancels replica moves that make no progress, so that the rest of the plan can
// proceed. It saves cause, to be returned when the rebalance ends.
//
// It returns cause immediately instead if no moves are queued, or if no move has completed since
// the previous stall.
func (r *runner) giveUpStalled(ctx context.Context, hopeless []*move, cause error) error {
	if len(r.queue) == 0 || r.result.Moves == r.movesAtStall {
		return cause
	}
	err := r.takeBack(ctx, hopeless)
	if err != nil {
		return err
	}
	r.say("The run goes on without %s, which made no progress.", someOf(partitionsOf(hopeless)))
	r.unfinished = cause
	r.movesAtStall = r.result.Moves
	postponeAlike(r.queue, hopeless)
	return nil
}

// stallCause returns a message for the operator that explains why the moves are stuck. It assumes
// that the throttle is not the cause.
func (r *runner) stallCause(ctx context.Context, stuck []*move, f *facts) string {
	cause := cmp.Or(r.client.reportedCause(ctx, stuck, f), "The logs of the brokers that get the copies may say why.")
	tiered := slices.DeleteFunc(slices.Clone(stuck), func(m *move) bool { return !f.settings.topics[m.Topic].IsTiered() })
	if len(tiered) == 0 {
		return cause
	}
	return fmt.Sprintf("New replicas of %s need the remote store of tiered storage, so check that their brokers reach it. %s",
		someOf(partitionsOf(tiered)), cause)
}

// reportedCause queries the health problems of the brokers involved in moves, and describes the
// most relevant problem. It returns "" if none is relevant.
func (c Client) reportedCause(ctx context.Context, moves []*move, f *facts) string {
	subjects := map[string]bool{}
	for _, m := range moves {
		subjects[m.TopicPartition.String()] = true
		subjects[fmt.Sprint("from broker ", f.partitions[m.TopicPartition].leader)] = true
	}
	problems := map[int32][]health.Tally{}
	ask := func(broker int32) (*health.Answer, error) { return request.Problems(ctx, c.to(broker), health.Ask) }
	askEach(sortedKeys(f.logsOfInterest(moves)), ask, func(broker int32, a *health.Answer, _ error) {
		if a != nil {
			problems[broker] = a.Problems
		}
	})
	ofReplica := []health.Kind{
		health.ReplicationFailed, health.ReplicaOffline, health.LogMoveFailed, health.DamagedRecords, health.ControllerRefuses,
	}
	ofBroker := []health.Kind{
		health.DiskFull, health.LogDirHung, health.LogDirOffline, health.RemoteReadFailed, health.RemoteMetadataUnavailable,
	}
	general := ""
	for _, broker := range sortedKeys(problems) {
		for _, t := range problems[broker] {
			for _, e := range t.Examples {
				sentence := fmt.Sprintf("Broker %d reports %s: %s.", broker, t.Kind, strings.TrimSpace(e.Subject+" "+e.Detail))
				if subjects[e.Subject] && slices.Contains(ofReplica, t.Kind) {
					return sentence
				}
				if slices.Contains(ofBroker, t.Kind) {
					general = cmp.Or(general, sentence)
				}
			}
		}
	}
	return general
}
