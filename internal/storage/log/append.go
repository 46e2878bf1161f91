package log

import (
	"fmt"
	"math"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/producer"
)

// AppendGuarded appends batches as the partition's leader. It assigns the next offsets and the
// leader epoch in place, and writes all batches with one system call. It may modify records, but
// does not retain it. Batches of origin Client are fully validated; batches built in this process
// are trusted.
//
// The first batch of a transaction needs the guard that StartVerification returned. The zero guard
// is enough if the transaction is already open.
//
// If the batches reach flush.messages, readers see them only once they are durable, and
// AppendGuarded waits for that. If OnFlushed has been called, AppendGuarded returns early instead,
// and sets AppendInfo.Pending.
//
// Errors: those of record.ValidateProduced and of package producer, ErrTooLarge,
// ErrTooLargeForSegment, ErrInvalidTxnState if the guard is no longer valid, ErrNoSpace,
// ErrDirOffline, ErrClosed. After ErrDirOffline or a failed flush, the batches may be in the log.
// After any other error, nothing was appended.
func (l *Log) AppendGuarded(records []byte, leaderEpoch int32, origin Origin, guard producer.Guard) (AppendInfo, error) {
	return l.appendLeader(records, leaderEpoch, origin, nil, producer.AppendOptions{Guard: guard})
}

// AppendAt is like AppendGuarded with origin Client, but returns ErrUnexpectedOffset unless the log
// ends exactly at offset.
func (l *Log) AppendAt(records []byte, leaderEpoch int32, offset int64) (AppendInfo, error) {
	return l.appendLeader(records, leaderEpoch, Client, &offset, producer.AppendOptions{})
}

// appendLeader appends records to a leader's log. If at is not nil, it fails with
// ErrUnexpectedOffset unless the log end offset before the append equals *at.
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
	// Load the configuration again under mu. Otherwise an append could use an older value of
	// flush.messages than the append that precedes it in the log.
	cfg = l.config.Load()
	info := AppendInfo{FirstOffset: l.next, LogAppendTimeMs: -1}
	// A truncation may have brought the producers of a mirror's source back.
	l.producers.EnterEpoch(leaderEpoch, l.openEpoch())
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
	return l.finishSoon(info, cfg)
}

// RefuseUnlessDuplicate answers a client's batch that must not be appended. It normally returns the
// given error. There are two exceptions:
//   - If the batch is a retry of one in the log, it returns the original offsets. The producer must
//     not be told that a stored batch has failed.
//   - If the batch is invalid, it returns the validation error.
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

// AppendFollower appends batches of another replica's log. Offsets and epochs stay as they are.
// Errors: ErrUnexpectedOffset if the batches start below the end of the log, ErrCorrupt,
// ErrNoSpace, ErrDirOffline, ErrClosed.
func (l *Log) AppendFollower(records []byte) (AppendInfo, error) {
	return l.AppendFetched(records, math.MaxInt32)
}

// AppendFetched is like AppendFollower, but stops before the first batch whose epoch is newer than
// leaderEpoch.
//
// A newer batch can get into a Fetch response as follows. Broker A streams the response from a
// segment file, and loses the leadership to B. A then truncates the file and appends B's batches,
// while the response is still being read from it.
func (l *Log) AppendFetched(records []byte, leaderEpoch int32) (AppendInfo, error) {
	return l.appendFetched(records, leaderEpoch, l.finish)
}

// AppendStreamed is like AppendFetched, but does not wait for the flush of flush.messages if
// OnFlushed has been called. The end offset then stays below WrittenEnd until that callback.
func (l *Log) AppendStreamed(records []byte, leaderEpoch int32) (AppendInfo, error) {
	return l.appendFetched(records, leaderEpoch, l.finishSoon)
}

// WrittenEnd returns the offset at which the next append continues. It is above the end offset
// while records wait for their flush.
func (l *Log) WrittenEnd() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.next
}

func (l *Log) appendFetched(records []byte, leaderEpoch int32, finish func(AppendInfo, *Config) (AppendInfo, error)) (AppendInfo, error) {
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
			return AppendInfo{}, fmt.Errorf("%w: a batch from offset %d to %d follows offset %d",
				ErrCorrupt, b.BaseOffset(), b.LastOffset(), last)
		}
		if first < 0 {
			first = b.BaseOffset()
		}
		last = b.LastOffset()
		if last-first > math.MaxInt32 || l.crossesOpenEpoch(records, b) {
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
	return finish(info, cfg)
}

// appendInParts appends fetched batches one at a time, so that a new segment can begin between
// them. That is needed if compaction has left their offsets too far apart for one segment, and if
// the log must forget its producers between two of them.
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

// findDuplicate detects a producer's retry. If records is a single batch from a client, and repeats
// one of that producer's latest batches, it returns the original batch. mu is held.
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

// answerDuplicate returns the original offsets of a repeated batch. The original append may still
// be waiting for its flush, so the duplicate must wait for that flush too.
func (l *Log) answerDuplicate(info AppendInfo, dup producer.Batch, cfg *Config) (AppendInfo, error) {
	info.FirstOffset, info.LastOffset = dup.LastOffset-int64(dup.OffsetDelta), dup.LastOffset
	info.MaxTimestampMs, info.Duplicate = dup.TimestampMs, true
	if cfg.LogAppendTime {
		info.LogAppendTimeMs = dup.TimestampMs
	}
	return l.finishSoon(info, cfg)
}

// reachesFlushMessages reports whether the records below end include flush.messages unflushed ones.
func (l *Log) reachesFlushMessages(end int64, cfg *Config) bool {
	return cfg.FlushMessages != math.MaxInt64 && end-l.RecoveryPoint() >= cfg.FlushMessages
}

// mustFlush reports whether an append must be flushed. That includes one that write has hidden,
// even if a concurrent flush of earlier records has since brought the log below flush.messages.
// Otherwise nothing would make the records visible.
func (l *Log) mustFlush(info *AppendInfo, cfg *Config) bool {
	return info.LastOffset >= l.EndOffset() || l.reachesFlushMessages(info.LastOffset+1, cfg)
}

// finishSoon is like finish, but if an OnFlushed callback is set, it only starts the flush, and
// sets Pending in the result.
func (l *Log) finishSoon(info AppendInfo, cfg *Config) (AppendInfo, error) {
	if !l.mustFlush(&info, cfg) || l.flush.onFlushed.Load() == nil {
		return l.finish(info, cfg)
	}
	info.Pending = true
	info.LogStartOffset = l.StartOffset()
	return info, l.flushSoon(info.LastOffset + 1)
}

// finish completes an append by flushing the log, if flush.messages requires that. The caller does
// not hold mu.
func (l *Log) finish(info AppendInfo, cfg *Config) (AppendInfo, error) {
	if l.mustFlush(&info, cfg) {
		if err := l.flushAcknowledged(info.LastOffset + 1); err != nil {
			return AppendInfo{}, err
		}
	}
	info.LogStartOffset = l.StartOffset()
	return info, nil
}

// write appends batches whose offsets are already assigned. mu is held.
//
// Writing to the segment file is the point of no return. All steps that can fail with a retriable
// error come earlier, and change nothing that a reader or a retrying producer can observe. If a
// later step fails, the state in memory no longer matches the file, so the log goes offline.
func (l *Log) write(records []byte, info *AppendInfo, cfg *Config, t producer.AppendOptions, nowMs int64) error {
	if len(records) > cfg.SegmentBytes {
		return fmt.Errorf("%w: %d bytes, segment.bytes is %d", ErrTooLargeForSegment, len(records), cfg.SegmentBytes)
	}
	if err := l.enterEpochOf(records); err != nil {
		return l.writeFailed(err)
	}
	// checkBatches computes the producers' new state, but does not apply it yet. If it did, and the
	// write then failed, the producer's retry would be acknowledged as a duplicate of records that
	// do not exist.
	if err := l.checkBatches(records, info, t); err != nil {
		return err
	}
	// The topic id must be durable before the first record can be. Otherwise a power failure could
	// leave records without an id, and a later topic of the same name would adopt them.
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
		// The write may have left some bytes in the file. Readers cannot see them, because the
		// segment's size has not been updated. Try to truncate them. If that fails too, the next
		// append overwrites them, and the next roll or Close cuts off any remainder.
		_ = f.Truncate(position)
		s.zeroedTo, s.tooLong = 0, true
		f.release()
		return l.writeFailed(err)
	}
	f.release()
	// Readers take no lock of the log, so everything that describes the new records is updated
	// before they become visible: the leader epochs, the indexes and the aborted transactions.
	l.assignEpochs(records)
	s.written = position + int64(len(records))
	if position == 0 {
		s.firstTs = info.MaxTimestampMs
		s.begunMs = l.now().UnixMilli()
	}
	l.next = info.LastOffset + 1
	l.prepareFirstRoll(s, position, cfg)

	for rest := records; len(rest) > 0; {
		var b record.Batch
		b, rest, _ = record.Next(rest)
		s.indexBatch(b, len(b), position, cfg.IndexIntervalBytes)
		position += int64(len(b))
	}
	err = l.producers.Commit(func(txn logfile.AbortedTxn) error { return l.indexAborted(s, txn) })
	if err != nil {
		// The batches are written, but the transaction index lacks an abort, so read_committed
		// consumers would get aborted records. Take the log offline.
		l.Fail(err)
		return l.Err()
	}
	// Publish the first unstable offset before the end offset. The high watermark can pass the new
	// records as soon as they are visible, and a read_committed consumer would otherwise get the
	// records of a transaction that this append has just opened.
	l.publishTxns()
	// Records that reach flush.messages become visible only after the flush. An acknowledgement
	// waits for the end offset, so fewer than flush.messages acknowledged records can be lost in a
	// power failure. That also holds if an append that stays below the limit publishes earlier
	// records whose flush is still running.
	if !l.reachesFlushMessages(l.next, cfg) {
		l.publishWritten()
	}
	return nil
}

// publishWritten makes all written records visible to readers. The caller holds mu.
//
// Sealed segments may have hidden records too, which were waiting for a flush.
func (l *Log) publishWritten() {
	list := *l.segments.Load()
	for i := len(list) - 1; i >= 0 && list[i].size.Load() < list[i].written; i-- {
		list[i].size.Store(list[i].written)
	}
	// Store the end offset after the segments' sizes, so that a reader who sees the new end offset
	// can also read all records below it.
	l.end.Store(l.next)
}

// readyForAborted loads the transaction index if the pending append aborts a transaction, so that
// indexAborted does not have to read a file after the batches are written.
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

// checkBatches validates the batches against the producer state, and stores their last offset,
// largest timestamp and count in info. mu is held.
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

// assignEpochs adds any new leader epochs in records to the leader epoch cache. It must be called
// before the records become visible to readers. mu is held.
func (l *Log) assignEpochs(records []byte) {
	for rest := records; len(rest) > 0; {
		var b record.Batch
		b, rest, _ = record.Next(rest)
		if e := b.LeaderEpoch(); e > l.epochs.latest() {
			l.epochs.assign(e, b.BaseOffset())
		}
	}
}
