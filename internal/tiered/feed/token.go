package feed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// tokenBatchBytes is the fetch size for reading a token, the small record with which a cluster
// proves that it owns the remote store. A larger batch does no harm, because a broker always
// returns the first batch in full.
const tokenBatchBytes = 1 << 10

// NewToken appends a token to __remote_log_metadata, and returns once it is committed. A token is a
// record with which the cluster proves that it owns the remote store. If the write to one partition
// fails, NewToken tries the others.
func (f *Feed) NewToken(ctx context.Context) (catalog.Token, error) {
	topic := f.topic()
	if topic == nil {
		return catalog.Token{}, ErrNotLoaded
	}
	ctx, cancel := f.withTimeout(ctx)
	defer cancel()
	n := int32(len(topic.Partitions))
	for tries := int32(1); ; tries++ {
		home := f.tokenHome.Load() % n
		token, err := f.writeToken(ctx, home, n)
		if err == nil {
			return token, nil
		}
		f.tokenHome.Store(home + 1)
		if tries == n || ctx.Err() != nil {
			return catalog.Token{}, err
		}
	}
}

// CommitPending waits until the Feed has applied all records about p that were appended to
// __remote_log_metadata before the call. Unlike [Feed.Sync], it also waits for records that are not
// committed yet. To do so, it appends a no-op record, and waits until that is applied.
func (f *Feed) CommitPending(ctx context.Context, p tiered.Partition) error {
	topic := f.topic()
	if topic == nil {
		return ErrNotLoaded
	}
	ctx, cancel := f.withTimeout(ctx)
	defer cancel()
	n := int32(len(topic.Partitions))
	_, err := f.writeToken(ctx, catalog.PartitionFor(p, n), n)
	return err
}

func (f *Feed) writeToken(ctx context.Context, home, n int32) (catalog.Token, error) {
	p := catalog.TokenPartition(home, n)
	if err := f.Reachable(p); err != nil {
		return catalog.Token{}, err
	}
	id := ident.NewUUID()
	value, err := catalog.EncodeToken(p, id, f.o.NodeID, time.Now().UnixMilli())
	if err != nil {
		return catalog.Token{}, err
	}
	end, err := f.appendOnce(ctx, p, [][]byte{value})
	return catalog.Token{Partition: home, Offset: end - 1, ID: id}, err
}

// HasToken reports whether __remote_log_metadata contains the given token, a record with which a
// cluster proves that it owns the remote store. It finds any token that was committed before the
// call. It reads from the partition's leader, because local state may be stale.
func (f *Feed) HasToken(ctx context.Context, token catalog.Token) (has bool, err error) {
	topic := f.topic()
	if topic == nil {
		return false, ErrNotLoaded
	}
	n := int32(len(topic.Partitions))
	if token.Partition >= n {
		return false, nil
	}
	ctx, cancel := f.withTimeout(ctx)
	defer cancel()
	err = f.retry(ctx, func() error {
		to, err := f.awaitLeader(ctx, catalog.TokenPartition(token.Partition, n))
		if err != nil {
			return err
		}
		has, err = f.findToken(ctx, to, token)
		if err != nil {
			return to.wrap(err)
		}
		return nil
	})
	return has, err
}

func (f *Feed) findToken(ctx context.Context, at destination, token catalog.Token) (bool, error) {
	leader := f.client(at.broker)
	end, err := at.offset(ctx, leader, request.Latest)
	if err != nil || end <= token.Offset {
		return false, err
	}
	wanted := at.from(token.Offset)
	wanted.PartitionMaxBytes = tokenBatchBytes
	answer := fetch(ctx, leader, at.topicID, []kmsg.FetchRequestTopicPartition{wanted}, 0)[0]
	if errors.Is(answer.Err, kerr.OffsetOutOfRange) {
		return false, nil
	}
	if answer.Err != nil {
		return false, answer.Err
	}
	batch, _, err := record.Next(answer.Batches)
	if err == nil {
		err = batch.CheckCRC()
	}
	if err != nil {
		return false, fmt.Errorf("the batch at offset %d: %w", token.Offset, err)
	}
	for r, err := range batch.RecordsWithin(maxBatchRecordBytes) {
		if err == nil && r.Offset == token.Offset {
			decoded, err := catalog.Decode(r.Value)
			return err == nil && decoded.Segment.ID == token.ID, nil
		}
	}
	return false, nil
}

// Changes returns how many records of __remote_log_metadata have changed the catalog of remote
// segments since the Feed was created. It does not count the tokens with which the cluster proves
// that it owns the remote store.
func (f *Feed) Changes() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.changes
}
