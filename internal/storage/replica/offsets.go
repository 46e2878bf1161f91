package replica

import (
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log/producer"
)

// Isolation limits which records an offset lookup sees.
type Isolation int8

// The isolation levels.
const (
	ReadUncommitted Isolation = iota // ReadUncommitted sees records below the high watermark.
	ReadCommitted                    // ReadCommitted sees records below the last stable offset.
	ReadAll                          // ReadAll sees the whole log. Followers use it.
)

// OffsetInfo is the result of an offset lookup. Offset is -1 if nothing was found.
type OffsetInfo struct {
	Offset, Timestamp int64
	LeaderEpoch       int32
}

// noOffset is the answer if nothing was found.
var noOffset = OffsetInfo{-1, -1, -1}

// ListOffset returns the offset for a time or for a special timestamp. epoch is the caller's leader
// epoch, or NoEpoch. ListOffset never waits for the object store: it returns ErrNeedsTier if the
// answer may lie in remote records.
func (p *Partition) ListOffset(timestamp int64, isolation Isolation, epoch int32) (OffsetInfo, error) {
	return p.listOffsetWith(timestamp, isolation, epoch, p.searchWithoutStore)
}

func (p *Partition) listOffsetWith(timestamp int64, isolation Isolation, epoch int32, remote remoteSearch) (OffsetInfo, error) {
	found, err := p.listOffset(timestamp, isolation, epoch, remote)
	if p.awaitSwitch(err) {
		return p.listOffset(timestamp, isolation, epoch, remote)
	}
	return found, err
}

func (p *Partition) listOffset(timestamp int64, isolation Isolation, epoch int32, remote remoteSearch) (OffsetInfo, error) {
	ld, err := p.leaderIn(epoch)
	if err != nil {
		return noOffset, err
	}
	if err := ld.checkReadable(isolation == ReadAll); err != nil {
		return noOffset, err
	}
	l := ld.log.Load()
	if (timestamp == request.Earliest || timestamp >= 0) && l.StartInDoubt() {
		return noOffset, p.startInDoubt()
	}
	switch timestamp {
	case request.Earliest:
		start := l.StartOffset()
		return OffsetInfo{start, -1, ld.epochOf(start)}, nil
	case request.EarliestLocal:
		start := l.LocalStartOffset()
		return OffsetInfo{start, -1, ld.epochOf(start)}, nil
	case request.LatestTiered:
		return latestTiered(l), nil
	case request.EarliestPendingUpload:
		return ld.earliestPendingUpload(l), nil
	}
	// Until its followers have fetched, a new leader's high watermark may be lower than the value
	// that clients saw from its predecessor. Answering from it would make the latest offset go
	// backwards, so the client must retry (KIP-207).
	lags := isolation != ReadAll && l.HighWatermark() < ld.start
	limit := l.EndOffset()
	switch isolation {
	case ReadUncommitted:
		limit = l.HighWatermark()
	case ReadCommitted:
		limit = min(l.LastStableOffset(), l.HighWatermark())
	}
	var found OffsetInfo
	switch {
	case timestamp == request.Latest && lags:
		return noOffset, p.errorf(ErrOffsetNotAvailable)
	case timestamp == request.Latest:
		return OffsetInfo{limit, -1, ld.epoch}, nil
	case timestamp == request.MaxTimestamp:
		found.Offset, found.Timestamp, found.LeaderEpoch, err = l.MaxTimestampOffset()
	case timestamp < 0:
		return noOffset, nil
	default:
		found, err = searchTime(l, timestamp, remote)
	}
	if err != nil {
		return noOffset, err
	}
	switch {
	case found.Offset >= 0 && found.Offset < limit:
		return found, nil
	case lags:
		return noOffset, p.errorf(ErrOffsetNotAvailable)
	}
	return noOffset, nil
}

// epochOf returns the leader epoch of the record at offset, or the current one at the end of the
// log.
func (ld *leader) epochOf(offset int64) int32 {
	if e := ld.log.Load().EpochForOffset(offset); e >= 0 {
		return e
	}
	if offset >= ld.log.Load().EndOffset() {
		return ld.epoch
	}
	return -1
}

// EndOffsetForEpoch answers OffsetForLeaderEpoch (KIP-101, KIP-279). It returns the log's largest
// leader epoch at or below the requested one, and the offset at which that epoch ends. Both are -1
// if there is no such epoch.
func (p *Partition) EndOffsetForEpoch(asked, current int32) (EpochEnd, error) {
	ld, err := p.leaderIn(current)
	if err != nil {
		return EpochEnd{-1, -1}, err
	}
	if asked == ld.epoch {
		return EpochEnd{asked, ld.log.Load().EndOffset()}, nil
	}
	epoch, end := ld.epochEnd(asked)
	return EpochEnd{epoch, end}, nil
}

// Producers lists the recent producers of the partition as this replica knows them, leader or not.
func (p *Partition) Producers() ([]producer.State, error) {
	l := p.log.Load()
	switch r := p.role.Load(); {
	case r.gone:
		return nil, p.errorf(ErrUnknownPartition)
	case r.offline || l == nil:
		return nil, p.errorf(ErrStorage)
	}
	return l.Producers(), nil
}

// LeaderEnd returns the leader's log end offset and current epoch. It does no disk I/O.
func (p *Partition) LeaderEnd() (OffsetInfo, error) {
	ld, err := p.leaderIn(NoEpoch)
	if err != nil {
		return noOffset, err
	}
	return OffsetInfo{Offset: ld.log.Load().EndOffset(), Timestamp: -1, LeaderEpoch: ld.epoch}, nil
}

// CleanSince returns the leader epoch since which the partition is known to have had no unclean
// election. It returns 0 if this replica was removed.
func (p *Partition) CleanSince() int32 {
	if mp := p.manager.metadataOf(p); mp != nil {
		return mp.CleanSince()
	}
	return 0
}
