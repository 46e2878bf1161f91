package backlog

import (
	"context"
	"errors"
	"time"

	"gregor/internal/protocol/aborted"
	"gregor/internal/protocol/lag"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

const remoteTimeout = 10 * time.Second

var errSlowStore = errors.New("the remote store has not answered in time")

// leaderLog implements [lag.Log].
type leaderLog struct {
	// lifetime outlasts the question. Otherwise no read of a slow remote store would ever finish.
	lifetime    context.Context
	replica     *replica.Partition
	log         *log.Log
	leaderEpoch int32
}

func (l leaderLog) Read(_ context.Context, offset int64, maxBytes int, committed bool, visit func(lag.Batches) error) error {
	ctx, cancel := context.WithTimeout(l.lifetime, remoteTimeout)
	defer cancel()
	result, err := l.replica.ReadWaiting(ctx, replica.ReadOptions{
		Offset: offset, MaxBytes: maxBytes, AtLeastOne: true, Committed: committed,
		LeaderEpoch: l.leaderEpoch, LastFetchedEpoch: replica.NoEpoch,
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return errSlowStore // The caller would take the original error for its own lack of time.
	}
	if err != nil {
		return err
	}
	defer result.Slice.Close()
	var listed []aborted.Transaction
	for _, txn := range result.Aborted {
		listed = append(listed, aborted.Transaction{ProducerID: txn.ProducerID, FirstOffset: txn.FirstOffset})
	}
	return visit(lag.Batches{ReaderAt: result.Slice, SizeBytes: int64(result.Slice.Len()), Aborted: listed})
}

// Search looks only at the local segments.
func (l leaderLog) Search(_ context.Context, ms int64) (offset, timestampMs int64, err error) {
	offset, timestampMs, _, err = l.log.OffsetForTimestamp(max(ms, 0))
	return offset, timestampMs, err
}

func (l leaderLog) Written(offset int64) (begunMs, writtenMs int64) {
	return l.log.WrittenBetween(offset)
}
