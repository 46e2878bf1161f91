package replica

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/storage/log"
)

// readRemote reads records for a client from the remote tier.
func (p *Partition) readRemote(l *log.Log, o *ReadOptions, limit int64, res *ReadResult) error {
	res.Remote = true
	tier, err := p.tier()
	if err != nil {
		return err
	}
	got, err := tier.Read(l, log.RemoteRead{
		Offset:     o.Offset,
		Limit:      limit,
		MaxBytes:   o.MaxBytes,
		AtLeastOne: o.AtLeastOne,
		Committed:  o.Committed,
	})
	if err == nil {
		res.Slice = got.Slice
		res.Aborted = got.Aborted
		res.Pending = got.Pending
		return nil
	}
	// Only the log's start offset decides whether an offset is out of range, never an error of the
	// tier. A consumer that gets OFFSET_OUT_OF_RANGE resets its position, and skips or repeats
	// records.
	res.LogStartOffset = l.StartOffset()
	if o.Offset < res.LogStartOffset {
		return p.outOfRange(o.Offset, res.LogStartOffset, l.EndOffset())
	}
	return p.tierFailed(err)
}

// tierFailed converts an error of the remote tier to ErrTierUnavailable, and keeps only the text of
// the cause. The cause may contain an error of package log or a Kafka error code. If errors.Is
// could find those, callers would wrongly apply them to the local partition.
func (p *Partition) tierFailed(cause error) error {
	return fmt.Errorf("%w: %s: %s", ErrTierUnavailable, p.subject(), cause.Error())
}

// ReadWaiting is like Read, but waits for remote records instead of returning Pending.
func (p *Partition) ReadWaiting(ctx context.Context, o ReadOptions) (ReadResult, error) {
	for {
		res, err := p.Read(o)
		if err != nil || res.Pending == nil {
			return res, err
		}
		if err := log.Await(ctx, res.Pending); err != nil {
			return ReadResult{}, fmt.Errorf("waiting for remote records of %s: %w", p.subject(), err)
		}
	}
}

// ListOffsetWaiting is like ListOffset, but waits for the remote tier instead of returning
// ErrNeedsTier.
func (p *Partition) ListOffsetWaiting(ctx context.Context, timestamp int64, isolation Isolation, epoch int32) (OffsetInfo, error) {
	return p.listOffsetWith(timestamp, isolation, epoch, func(l *log.Log, timestamp int64) (OffsetInfo, error) {
		return p.searchRemote(ctx, l, timestamp)
	})
}

// remoteSearch looks up the offset for a timestamp in a log's remote segments.
type remoteSearch func(l *log.Log, timestamp int64) (OffsetInfo, error)

// searchWithoutStore is a remoteSearch that sends no request to the object store. It succeeds only
// for a time after all remote records. Lookups of recent times therefore keep working while the
// store hangs.
func (p *Partition) searchWithoutStore(l *log.Log, timestamp int64) (OffsetInfo, error) {
	ended, end := context.WithCancel(context.Background())
	end()
	found, err := p.searchRemote(ended, l, timestamp)
	if err != nil {
		return noOffset, ErrNeedsTier
	}
	return found, nil
}

func (p *Partition) searchRemote(ctx context.Context, l *log.Log, timestamp int64) (OffsetInfo, error) {
	tier, err := p.tier()
	if err != nil {
		return noOffset, err
	}
	var found OffsetInfo
	found.Offset, found.Timestamp, found.LeaderEpoch, err = tier.OffsetForTimestamp(ctx, l, timestamp)
	switch {
	case err == nil:
		return found, nil
	case ctx.Err() != nil:
		return noOffset, fmt.Errorf("searching the remote records of %s: %w", p.subject(), ctx.Err())
	}
	return noOffset, p.tierFailed(err)
}

// searchTime returns the first record of a log whose timestamp is at least the given timestamp.
//
// A match in the remote store takes precedence, but the local segments are searched first. In the
// other order, a segment could be uploaded and deleted locally between the two searches, and both
// would miss it.
func searchTime(l *log.Log, timestamp int64, remote remoteSearch) (OffsetInfo, error) {
	var local OffsetInfo
	var localErr error
	local.Offset, local.Timestamp, local.LeaderEpoch, localErr = l.OffsetForTimestamp(timestamp)
	if !l.HasRemotePart() || errors.Is(localErr, log.ErrClosed) {
		return local, localErr
	}
	found, err := remote(l, timestamp)
	if err != nil || found.Offset >= 0 {
		return found, err
	}
	return local, localErr
}

// latestTiered returns the last offset that is known to be copied to the remote tier (KIP-1005).
func latestTiered(l *log.Log) OffsetInfo {
	copied := l.Copied()
	if !l.Config().Tiering.Enabled || copied <= l.StartOffset() {
		return noOffset
	}
	return OffsetInfo{copied - 1, -1, l.EpochForOffset(copied - 1)}
}

// earliestPendingUpload returns the first offset that is not copied to the remote tier yet
// (KIP-1023). It returns no offset if the log has remote records, but this broker has not learned
// yet where they end.
func (ld *leader) earliestPendingUpload(l *log.Log) OffsetInfo {
	copied := l.Copied()
	if !l.Config().Tiering.Enabled || copied < 0 && l.HasRemotePart() {
		return noOffset
	}
	offset := max(copied, l.LocalStartOffset())
	return OffsetInfo{offset, -1, ld.epochOf(offset)}
}
