package log

import (
	"fmt"
	"math/rand/v2"
)

// segmentFor returns the segment for an append: a new one if the active one is full or too old. mu
// is held.
func (l *Log) segmentFor(size int, info *AppendInfo, cfg *Config, nowMs int64) (*segment, error) {
	s := l.active()
	byAge := false
	switch {
	case !s.fits(info.LastOffset):
	case s.written == 0:
		return s, nil
	case s.written > int64(cfg.SegmentBytes-size):
	case l.isTooOld(s, cfg, info.MaxTimestampMs, nowMs):
		byAge = true
	case s.full(cfg):
	default:
		return s, nil
	}
	l.announceSlowRoll(byAge, info.MaxTimestampMs)
	return l.roll(max(info.FirstOffset, l.next), cfg)
}

// isTooOld reports whether the active segment exceeds segment.ms. It uses record timestamps if
// there are any, so that a follower rolls where its leader did, and otherwise the clock.
func (l *Log) isTooOld(s *segment, cfg *Config, maxTimestampMs, nowMs int64) bool {
	ageMs := nowMs - s.createdMs
	if s.firstTs >= 0 && maxTimestampMs >= 0 {
		ageMs = maxTimestampMs - s.firstTs
	}
	return ageMs > cfg.segmentMs()-s.jitterMs
}

// RollIfOld seals the active segment if its first record was appended more than segment.ms ago.
// Without this call, an idle log would never roll. It uses the clock instead of record timestamps,
// so that old timestamps do not cause small segments, and future timestamps do not delay the roll.
func (l *Log) RollIfOld() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	cfg := l.config.Load()
	s := l.active()
	if l.usable() != nil || s.written == 0 || l.now().UnixMilli()-s.firstAppendMs() <= cfg.segmentMs()-s.jitterMs {
		return nil
	}
	_, err := l.roll(l.next, cfg)
	return l.writeFailed(err)
}

// firstAppendMs returns the time of the segment's first append. After a restart it is an estimate,
// from the first timestamp and the file's modification time.
func (s *segment) firstAppendMs() int64 {
	switch {
	case s.begunMs != 0:
		return s.begunMs
	case s.firstTs >= 0:
		return min(s.firstTs, s.createdMs)
	}
	return s.createdMs
}

func (s *segment) full(cfg *Config) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.idx.Full(cfg.SegmentIndexBytes) || s.tidx.Full(cfg.SegmentIndexBytes)
}

// roll seals the active segment and creates one at base. After an error the old one stays active.
// mu is held.
func (l *Log) roll(base int64, cfg *Config) (*segment, error) {
	old := l.active()
	if old.base == base {
		return nil, fmt.Errorf("%w: segment %d of %s cannot be rolled at its own base offset", ErrBroken, base, l.dir)
	}
	if err := l.syncFirstName(); err != nil {
		return nil, err
	}
	durable, err := l.sealForRoll(old, base)
	if err != nil {
		return nil, err
	}
	s, err := createSegment(l.fs, l.o.Files, l.dir, base, cfg, l.now())
	if err != nil {
		return nil, err
	}
	l.flush.dirty.Store(true)
	if err := l.takeSnapshot(base); err != nil {
		s.markDeletedNow()
		return nil, err
	}
	old.flushed = old.flushed || durable
	l.addSegment(s)
	l.saveTxnChecksums(old)
	l.slog.Debug("segment rolled", "segment", base)
	if l.o.Flusher != nil {
		l.o.Flusher(l, base)
	}
	return s, nil
}

// sealForRoll removes the preallocated zeros from the old segment, and completes its indexes. It
// reports whether the segment is durable in that state.
//
// The flush after the roll normally syncs the segment. But the recovery point may already be at its
// end, for example because of flush.messages=1. As soon as the next segment exists, recovery then
// skips the old one, and trusts its length and its indexes. So these must be durable first.
func (l *Log) sealForRoll(old *segment, base int64) (durable bool, err error) {
	flushed := l.flush.point.Load() >= base
	if flushed && old.isDurablySealed() {
		return true, nil
	}
	trimmed, err := old.trimAndSeal()
	if err != nil || !flushed {
		return false, err
	}
	if err := old.sync(true); err != nil {
		old.tooLong = trimmed // Make the next roll trim and sync again.
		return false, l.syncFailed(err)
	}
	return true, nil
}

// trimAndSeal gives the segment's files their final content, without a sync. Log.mu is held.
func (s *segment) trimAndSeal() (trimmed bool, err error) {
	trimmed, err = s.trim()
	if err == nil {
		err = s.seal()
	}
	return trimmed, err
}

// isDurablySealed reports whether the active segment was sealed and synced, and has not changed
// since. That is its state after a clean shutdown, and after PrepareRoll. Log.mu is held.
func (s *segment) isDurablySealed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed := s.appending || s.dirtyIndex || s.txn.dirty || s.needsTrim()
	return s.loaded && !changed && s.idx.Holds(len(s.idx.Entries)) && s.tidx.Holds(len(s.tidx.Entries))
}

// jitter returns a random reduction of segment.ms for one segment.
func jitter(cfg *Config) int64 {
	if cfg.SegmentJitterMs <= 0 {
		return 0
	}
	return rand.Int64N(min(cfg.SegmentJitterMs, cfg.segmentMs()) + 1)
}
