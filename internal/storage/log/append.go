package log

import (
	"fmt"
	"math"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/producer"
)

// AppendGuarded appends batches as the partition's leader: it gives them the next offsets and the leader epoch, in place, and
// writes them at once. records may be changed and is not kept. Batches of origin Client are checked fully; those made in this
// process are trusted.
//
// The first batch of a transaction needs the guard that StartVerification returned; 0 is enough for a transaction that is open.
//
// With flush.messages=1 readers see the batches once they are on disk. That is when it returns, or later if OnFlushed was called:
// then AppendInfo.Pending is set.
//
// Errors: those of record.ValidateProduced, ErrTooLarge, ErrTooLargeForSegment, the producer errors (ErrOutOfOrderSequence,
// ErrInvalidProducerEpoch, ...), ErrInvalidTxnState if the guard is no longer valid, ErrNoSpace, ErrDirOffline, ErrClosed. After
// an error nothing was appended, except after ErrDirOffline, when that is not known.
func (l *Log) AppendGuarded(records []byte, leaderEpoch int32, origin Origin, guard producer.Guard) (AppendInfo, error) {
	return l.appendLeader(records, leaderEpoch, origin, nil, producer.AppendOptions{Guard: guard})
}

// AppendAt is AppendGuarded for batches of a client that must get a certain offset. The error is ErrUnexpectedOffset if the log ends
// elsewhere.
func (l *Log) AppendAt(records []byte, leaderEpoch int32, offset int64) (AppendInfo, error) {
	return l.appendLeader(records, leaderEpoch, Client, &offset, producer.AppendOptions{})
}

// appendLeader implements the appends of a leader. If at is not nil, the log must end at *at.
func (l *Log) appendLeader(records []byte, leaderEpoch int32, origin Origin, at *int64, t producer.AppendOptions) (AppendInfo, error) {
	cfg := l.config.Load()
	nowMs := l.now().UnixMilli()
	t.FromClient, t.Replicated = origin == Client, origin == Replication
	if err := l.hasRoom(records, origin); err != nil {
		return AppendInfo{}, err
	}
	records, err := l.prepare(records, cfg, origin, nowMs)
	if err == nil {
		err = l.active().awaitDescriptor()
	}
	if err != nil {
		return AppendInfo{}, err
	}

	l.mu.Lock()
	if err := l.usable(); err != nil {
		l.mu.Unlock()
		return AppendInfo{}, err
	}
	if end := l.next; at != nil && *at != end {
		l.mu.Unlock()
		return AppendInfo{}, fmt.Errorf("%w: the batch is for offset %d, but the log ends at %d", ErrUnexpectedOffset, *at, end)
	}
	stamped := cfg.LogAppendTime
	cfg = l.config.Load()
	info := AppendInfo{FirstOffset: l.next, LogAppendTimeMs: -1}
	if dup, found := l.findDuplicate(records, origin); found {
		l.mu.Unlock()
		return l.answerDuplicate(info, dup, cfg)
	}
	offset := l.next
	for rest := records; len(rest) > 0; {
		var b record.Batch
		b, rest, _ = record.Next(rest)
		b.SetBaseOffset(offset)
		b.SetLeaderEpoch(leaderEpoch)
		offset = b.NextOffset()
	}
	err = l.write(records, &info, cfg, t, nowMs)
	l.mu.Unlock()
	if err != nil {
		return AppendInfo{}, err
	}
	if stamped {
		info.LogAppendTimeMs = nowMs
	}
	return l.finishLeader(info, cfg)
}

// RefuseUnlessDuplicate answers a client's batch that must not be appended. If the log has it already, the answer is that of the first
// time: its producer must not be told that it failed. The errors of an invalid batch come before refusal.
func (l *Log) RefuseUnlessDuplicate(batch []byte, refusal error) (AppendInfo, error) {
	cfg := l.config.Load()
	if _, err := l.prepare(batch, cfg, Client, l.now().UnixMilli()); err != nil {
		return AppendInfo{}, err
	}
	l.mu.Lock()
	if err := l.usable(); err != nil {
		l.mu.Unlock()
		return AppendInfo{}, err
	}
	dup, found := l.findDuplicate(batch, Client)
	l.mu.Unlock()
	if !found {
		return AppendInfo{}, refusal
	}
	return l.answerDuplicate(AppendInfo{LogAppendTimeMs: -1}, dup, cfg)
}

// AppendFollower appends batches of another replica's log. Offsets and epochs stay as they are. Errors: ErrUnexpectedOffset if
// the batches start below the end of the log, ErrCorrupt, ErrNoSpace, ErrDirOffline, ErrClosed.
func (l *Log) AppendFollower(records []byte) (AppendInfo, error) {
	return l.AppendFetched(records, math.MaxInt32)
}

// AppendFetched is AppendFollower of a response from the leader of an epoch. It stops before the first batch of a newer epoch.
// Such a batch can be in the response: a leader that is deposed while it sends truncates its log and appends the batches of its
// successor.
func (l *Log) AppendFetched(records []byte, leaderEpoch int32) (AppendInfo, error) {
	if err := l.hasRoom(records, Replication); err != nil {
		return AppendInfo{}, err
	}
	first, last := int64(-1), int64(-1)
	for rest := records; len(rest) > 0; {
		var b record.Batch
		var err error
		before := len(records) - len(rest)
		if b, rest, err = record.Next(rest); err != nil {
			return AppendInfo{}, err
		}
		if b.LeaderEpoch() > leaderEpoch {
			records = records[:before]
			break
		}
		if err := b.CheckCRC(); err != nil {
			return AppendInfo{}, err
		}
		if b.BaseOffset() <= last || b.LastOffsetDelta() < 0 {
			return AppendInfo{}, fmt.Errorf("%w: a batch from offset %d to %d follows offset %d", ErrCorrupt, b.BaseOffset(), b.LastOffset(), last)
		}
		if first < 0 {
			first = b.BaseOffset()
		}
		last = b.LastOffset()
		if last-first > math.MaxInt32 {
			return l.appendInParts(records, leaderEpoch)
		}
	}
	if first < 0 {
		return AppendInfo{FirstOffset: -1, LastOffset: -1, LogAppendTimeMs: -1, MaxTimestampMs: -1, LogStartOffset: l.StartOffset()}, nil
	}

	if err := l.active().awaitDescriptor(); err != nil {
		return AppendInfo{}, err
	}
	l.mu.Lock()
	if err := l.usable(); err != nil {
		l.mu.Unlock()
		return AppendInfo{}, err
	}
	if first < l.next {
		defer l.mu.Unlock()
		return AppendInfo{}, fmt.Errorf("%w: batches from offset %d, the log %s ends at %d", ErrUnexpectedOffset, first, l.dir, l.next)
	}
	info, cfg := AppendInfo{FirstOffset: first, LogAppendTimeMs: -1}, l.config.Load()
	err := l.write(records, &info, cfg, producer.AppendOptions{Replicated: true}, l.now().UnixMilli())
	l.mu.Unlock()
	if err != nil {
		return AppendInfo{}, err
	}
	return l.finish(info, cfg)
}

// appendInParts appends one batch at a time. Compaction can leave batches whose offsets are too far apart for one segment.
func (l *Log) appendInParts(records []byte, leaderEpoch int32) (AppendInfo, error) {
	all := AppendInfo{FirstOffset: -1, LastOffset: -1, MaxTimestampMs: -1, LogAppendTimeMs: -1}
	for len(records) > 0 {
		b, rest, err := record.Next(records)
		if err != nil {
			return all, err
		}
		info, err := l.AppendFetched(b, leaderEpoch)
		if err != nil || info.FirstOffset < 0 {
			return all, err
		}
		if all.FirstOffset < 0 {
			all.FirstOffset = info.FirstOffset
		}
		all.LastOffset, all.LogStartOffset = info.LastOffset, info.LogStartOffset
		all.MaxTimestampMs = max(all.MaxTimestampMs, info.MaxTimestampMs)
		all.Batches++
		records = rest
	}
	return all, nil
}

// findDuplicate returns the earlier batch if a client's only batch repeats one of the last batches of its producer. mu is held.
func (l *Log) findDuplicate(records []byte, origin Origin) (producer.Batch, bool) {
	if origin != Client {
		return producer.Batch{}, false
	}
	b, _, err := record.Next(records)
	if err != nil || !b.HasProducerID() {
		return producer.Batch{}, false
	}
	return l.producers.Duplicate(b)
}

// answerDuplicate returns the offsets of the first time, once those records are as durable as the caller expects.
func (l *Log) answerDuplicate(info AppendInfo, dup producer.Batch, cfg *Config) (AppendInfo, error) {
	info.FirstOffset, info.LastOffset = dup.LastOffset-int64(dup.OffsetDelta), dup.LastOffset
	info.MaxTimestampMs, info.Duplicate = dup.TimestampMs, true
	if cfg.LogAppendTime {
		info.LogAppendTimeMs = dup.TimestampMs
	}
	return l.finishLeader(info, cfg)
}

// finishLeader is finish, but does not wait for the disk if OnFlushed was called.
func (l *Log) finishLeader(info AppendInfo, cfg *Config) (AppendInfo, error) {
	if cfg.FlushMessages != 1 || info.LastOffset < l.RecoveryPoint() || l.flush.onFlushed.Load() == nil {
		return l.finish(info, cfg)
	}
	info.Pending = true
	info.LogStartOffset = l.StartOffset()
	return info, l.flushSoon(info.LastOffset + 1)
}

// finish flushes if flush.messages requires it. The caller does not hold mu.
func (l *Log) finish(info AppendInfo, cfg *Config) (AppendInfo, error) {
	if cfg.FlushMessages != math.MaxInt64 && info.LastOffset+1-l.RecoveryPoint() >= cfg.FlushMessages {
		if err := l.flushAcknowledged(info.LastOffset + 1); err != nil {
			return AppendInfo{}, err
		}
	}
	info.LogStartOffset = l.StartOffset()
	return info, nil
}

// write appends batches that have their offsets. mu is held.
func (l *Log) write(records []byte, info *AppendInfo, cfg *Config, t producer.AppendOptions, nowMs int64) error {
	if len(records) > cfg.SegmentBytes {
		return fmt.Errorf("%w: %d bytes, segment.bytes is %d", ErrTooLargeForSegment, len(records), cfg.SegmentBytes)
	}
	if err := l.checkBatches(records, info, t); err != nil {
		return err
	}
	if err := l.syncID(); err != nil {
		return l.writeFailed(err)
	}
	s, err := l.segmentFor(len(records), info, cfg, nowMs)
	if err != nil {
		return l.writeFailed(err)
	}
	position := s.written
	if err := s.beginAppends(); err != nil {
		return l.writeFailed(err)
	}
	f, err := s.acquire()
	if err != nil {
		return l.writeFailed(err)
	}
	if err := l.readyForAborted(s); err != nil {
		f.release()
		return l.writeFailed(err)
	}
	if err = s.zeroAhead(f, len(records), cfg); err == nil {
		_, err = f.WriteAt(records, position)
	}
	if err != nil {
		// Part of a batch may be in the file. The next append overwrites it; after a crash it is a torn write.
		f.Truncate(position)
		s.zeroedTo, s.tooLong = 0, true
		f.release()
		return l.writeFailed(err)
	}
	f.release()
	l.assignEpochs(records)
	s.written = position + int64(len(records))
	if position == 0 {
		s.firstTs = info.MaxTimestampMs
		s.begunMs = l.now().UnixMilli()
	}
	l.next = info.LastOffset + 1
	l.prepareRoll(s, position, cfg)

	for rest := records; len(rest) > 0; {
		var b record.Batch
		b, rest, _ = record.Next(rest)
		s.indexBatch(b, len(b), position, cfg.IndexIntervalBytes)
		position += int64(len(b))
	}
	err = l.producers.Commit(func(txn logfile.AbortedTxn) error { return l.indexAborted(s, txn) })
	if err != nil {
		// The batches are written, but readers of committed records could not tell which records were aborted.
		l.Fail(err)
		return l.Err()
	}
	l.publishTxns()
	if cfg.FlushMessages > 1 {
		l.publishWritten()
	}
	return nil
}

// publishWritten makes all written records visible. That includes records that waited for a flush when flush.messages=1 was
// removed. They may lie in segments before the active one. mu is held.
func (l *Log) publishWritten() {
	list := *l.segments.Load()
	for i := len(list) - 1; i >= 0 && list[i].size.Load() < list[i].written; i-- {
		list[i].size.Store(list[i].written)
	}
	l.end.Store(l.next)
}

// readyForAborted loads the transaction index before an append that aborts a transaction, so that indexAborted cannot fail
// afterwards.
func (l *Log) readyForAborted(s *segment) error {
	if !l.producers.AbortsPending() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.useSavedChecksum()
	return s.txn.ready(l.fs, s.path(logfile.TxnIndexSuffix), s.base)
}

func (l *Log) indexAborted(s *segment, txn logfile.AbortedTxn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.txn.list) == 0 {
		l.flush.dirty.Store(true)
	}
	return s.txn.add(l.fs, s.path(logfile.TxnIndexSuffix), s.base, txn)
}

// checkBatches checks the producers, and collects the offsets and timestamps. mu is held.
func (l *Log) checkBatches(records []byte, info *AppendInfo, t producer.AppendOptions) error {
	l.producers.Begin()
	info.MaxTimestampMs = -1
	for rest := records; len(rest) > 0; info.Batches++ {
		var b record.Batch
		var err error
		if b, rest, err = record.Next(rest); err != nil {
			return err
		}
		info.LastOffset = b.LastOffset()
		info.MaxTimestampMs = max(info.MaxTimestampMs, b.MaxTimestamp())
		if b.HasProducerID() {
			if err := l.producers.Check(b, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// assignEpochs stores the leader epochs of written records, before anybody can read them. mu is held.
func (l *Log) assignEpochs(records []byte) {
	for rest := records; len(rest) > 0; {
		var b record.Batch
		b, rest, _ = record.Next(rest)
		if e := b.LeaderEpoch(); e > l.epochs.latest() {
			l.epochs.assign(e, b.BaseOffset())
		}
	}
}
