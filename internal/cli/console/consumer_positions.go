package console

import (
	"context"
	"sync"
	"time"

	"gregor/internal/cli/client"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// positions tracks the offset to commit for each assigned partition. That is the offset after the
// last printed record or, as in the Java consumer, the starting offset if nothing has been printed.
// Both the consumer's goroutine and the rebalance callbacks use it; the callbacks never run while a
// batch is being printed.
type positions struct {
	mu sync.Mutex
	at map[string]map[int32]position
	// lost holds the positions in partitions that the consumer lost before it could commit its
	// offsets, for example when the coordinator restarted. If the consumer gets one of these
	// partitions back, the saved position keeps it from printing records twice.
	lost map[string]map[int32]position
}

type position struct {
	next      kgo.EpochOffset
	committed int64 // the last committed offset, or -1
}

func newPositions() *positions {
	return &positions{at: map[string]map[int32]position{}, lost: map[string]map[int32]position{}}
}

func (p *positions) begin(topic string, partition int32, next kgo.EpochOffset, committed int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.at[topic] == nil {
		p.at[topic] = map[int32]position{}
	}
	p.at[topic][partition] = position{next, committed}
}

// printed advances the position of r's partition past r.
func (p *positions) printed(r *kgo.Record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	partitions := p.at[r.Topic]
	if at, ok := partitions[r.Partition]; ok {
		at.next = kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
		partitions[r.Partition] = at
	}
}

// uncommitted returns the positions that have moved since they were committed.
func (p *positions) uncommitted() map[string]map[int32]kgo.EpochOffset {
	p.mu.Lock()
	defer p.mu.Unlock()
	moved := map[string]map[int32]kgo.EpochOffset{}
	for topic, partitions := range p.at {
		for partition, at := range partitions {
			if at.next.Offset == at.committed {
				continue
			}
			if moved[topic] == nil {
				moved[topic] = map[int32]kgo.EpochOffset{}
			}
			moved[topic][partition] = at.next
		}
	}
	return moved
}

func (p *positions) committed(offsets map[string]map[int32]kgo.EpochOffset) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for topic, partitions := range offsets {
		for partition, offset := range partitions {
			if at, ok := p.at[topic][partition]; ok {
				at.committed = offset.Offset
				p.at[topic][partition] = at
			}
		}
	}
}

// revoke drops the positions of revoked partitions. The caller first tries to commit them.
func (p *positions) revoke(partitions map[string][]int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for topic, ids := range partitions {
		for _, id := range ids {
			delete(p.at[topic], id)
		}
	}
}

// forget drops all positions, so that nothing is left to commit.
func (p *positions) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.at)
	clear(p.lost)
}

// lose is called when the consumer has lost partitions without a chance to commit. It saves their
// positions in p.lost, in case it gets the partitions back.
func (p *positions) lose(partitions map[string][]int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for topic, ids := range partitions {
		for _, id := range ids {
			at, ok := p.at[topic][id]
			if !ok {
				continue
			}
			if p.lost[topic] == nil {
				p.lost[topic] = map[int32]position{}
			}
			p.lost[topic][id] = at
			delete(p.at[topic], id)
		}
	}
}

// found is called when a partition is assigned. If the consumer lost that partition earlier, found
// returns the position that it had reached. The second result is true only if that position is
// ahead of the group's committed offset.
func (p *positions) found(topic string, partition int32, committed int64) (kgo.EpochOffset, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at, ok := p.lost[topic][partition]
	delete(p.lost[topic], partition)
	return at.next, ok && at.next.Offset > committed
}

// commit commits the positions that have changed. Like the Java consumer, it sends empty commit
// metadata.
func (p *positions) commit(ctx context.Context, client *kgo.Client) error {
	moved := p.uncommitted()
	if len(moved) == 0 {
		return nil
	}
	ctx = kgo.PreCommitFnContext(ctx, func(req *kmsg.OffsetCommitRequest) error {
		empty := ""
		for i := range req.Topics {
			for j := range req.Topics[i].Partitions {
				req.Topics[i].Partitions[j].Metadata = &empty
			}
		}
		return nil
	})
	var failed error
	client.CommitOffsetsSync(ctx, moved, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		failed = err
		if err == nil {
			failed = firstRefusal(resp)
		}
	})
	if failed == nil {
		p.committed(moved)
	}
	return failed
}

func firstRefusal(resp *kmsg.OffsetCommitResponse) error {
	for _, topic := range resp.Topics {
		for _, partition := range topic.Partitions {
			if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}

// adjust receives the committed offsets of newly assigned partitions, and returns the offsets to
// start from. For a partition without a committed offset it resolves auto.offset.reset itself, so
// that the starting offset can be committed.
func (p *positions) adjust(
	ctx context.Context, client *kgo.Client, reset client.Reset, committedOnly bool, offsets map[string]map[int32]kgo.Offset,
) map[string]map[int32]kgo.Offset {
	var topics []string
	for topic, partitions := range offsets {
		for partition, o := range partitions {
			at := o.EpochOffset()
			if mine, ok := p.found(topic, partition, at.Offset); ok {
				p.begin(topic, partition, mine, at.Offset)
				partitions[partition] = kgo.NewOffset().At(mine.Offset)
				continue
			}
			if at.Offset >= 0 {
				p.begin(topic, partition, at, at.Offset)
				continue
			}
			if len(topics) == 0 || topics[len(topics)-1] != topic {
				topics = append(topics, topic)
			}
		}
	}
	if len(topics) == 0 {
		return offsets
	}
	admin := kadm.NewClient(client)
	var listed kadm.ListedOffsets
	switch {
	case reset.Kind == "earliest":
		listed, _ = admin.ListStartOffsets(ctx, topics...)
	case reset.Kind == "by_duration":
		listed, _ = admin.ListOffsetsAfterMilli(ctx, time.Now().Add(-reset.Ago).UnixMilli(), topics...)
	case reset.Kind == "latest" && committedOnly:
		listed, _ = admin.ListCommittedOffsets(ctx, topics...)
	case reset.Kind == "latest":
		listed, _ = admin.ListEndOffsets(ctx, topics...)
	}
	for topic, partitions := range offsets {
		for partition, o := range partitions {
			begin, ok := listed.Lookup(topic, partition)
			if o.EpochOffset().Offset >= 0 || !ok || begin.Err != nil || begin.Offset < 0 {
				continue // If the lookup failed, franz-go resolves the offset later.
			}
			p.begin(topic, partition, kgo.EpochOffset{Epoch: begin.LeaderEpoch, Offset: begin.Offset}, -1)
			partitions[partition] = kgo.NewOffset().At(begin.Offset)
		}
	}
	return offsets
}
