package sim

import (
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Interruptions counts what has happened while a leader had several responses with records on their
// way to a follower. It shows that a run has tested the middle of a stream's window.
type Interruptions struct {
	LostConnections int
	LeaderChanges   int // the follower has changed its leader or leader epoch
	Truncations     int // the follower has shortened its log
}

// overtake holds up the responses of a partition's leader, first to one follower and then to the
// others, and elects that follower. The others have more records than the new leader. They truncate
// their logs while further records of the old leader are on their way.
func (c *cluster) overtake() {
	if len(c.check.order) == 0 {
		return
	}
	w := c.w
	s := c.check.order[w.rnd.IntN(len(c.check.order))]
	mp := c.check.image.TopicByID(s.key.topic).Partitions[s.key.index]
	replicas := slices.Clone(mp.Replicas)
	w.rnd.Shuffle(len(replicas), func(i, j int) { replicas[i], replicas[j] = replicas[j], replicas[i] })
	until := w.now + w.between(time.Second, 2*time.Second)
	c.reassignTo(s, replicas)
	c.net.heldUntil[[2]int32{mp.Leader, replicas[0]}] = until
	w.after(w.between(50*time.Millisecond, 300*time.Millisecond), func() {
		for _, id := range replicas[1:] {
			c.net.heldUntil[[2]int32{mp.Leader, id}] = until
		}
		w.after(w.between(0, 300*time.Millisecond), c.electPreferred)
	})
}

// replicaState is what a fault can change about a follower while records travel to it.
type replicaState struct {
	replica     *replica.Partition
	leaderEpoch int32
	end         int64
	lastEpoch   int32 // the leader epoch of the last record
}

// wasTruncated reports whether the replica has since lost its last record, or has replaced it.
func (s replicaState) wasTruncated() bool {
	l := s.replica.Log()
	return l != nil && s.end > l.StartOffset() && (l.EndOffset() < s.end || l.EpochForOffset(s.end-1) > s.lastEpoch)
}

func stateOf(p *replica.Partition) replicaState {
	state := replicaState{replica: p}
	_, state.leaderEpoch = p.Leader()
	if l := p.Log(); l != nil {
		state.end = l.EndOffset()
		state.lastEpoch = l.LatestEpoch()
	}
	return state
}

// watchWindow is called when a response leaves the leader. The caller must call the result when the
// response reaches the follower.
func (c *remote) watchWindow(resp kmsg.Response) (arrived func()) {
	receivers := c.receiversOf(resp)
	if len(receivers) == 0 {
		return func() {}
	}
	c.withRecords++
	isAhead := c.withRecords > 1
	return func() {
		c.withRecords--
		if !isAhead {
			return
		}
		counts := &c.from.n.c.interruptions
		for _, before := range receivers {
			if stateOf(before.replica).leaderEpoch != before.leaderEpoch {
				counts.LeaderChanges++
			}
			if before.wasTruncated() {
				counts.Truncations++
			}
		}
	}
}

// receiversOf returns the follower's replicas for which a response has records.
func (c *remote) receiversOf(resp kmsg.Response) (receivers []replicaState) {
	fetched, isFetch := resp.(*kmsg.FetchResponse)
	if !isFetch {
		return nil
	}
	for _, topic := range fetched.Topics {
		for _, answer := range topic.Partitions {
			p, err := c.from.repl.PartitionByID(metadata.UUID(topic.TopicID), answer.Partition)
			if err == nil && len(answer.RecordBatches) > 0 {
				receivers = append(receivers, stateOf(p))
			}
		}
	}
	return receivers
}
