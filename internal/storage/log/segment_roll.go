package log

import (
	"fmt"
	"math/rand/v2"
)

// segmentFor returns the segment for an append: a new one if the active one is full or too old. mu
// is held.
func (l *Log) segmentFor(size int, info *AppendInfo, cfg *Config, nowMs int64) (*segment, error) {
	s := l.active()
	switch {
	case !s.fits(info.LastOffset):
	case s.written == 0:
		return s, nil
	case s.written > int64(cfg.SegmentBytes-size):
	case l.segmentAgeMs(s, info.MaxTimestampMs, nowMs) > cfg.segmentMs()-s.jitterMs:
	case s.full(cfg):
	default:
		return s, nil
	}
	return l.roll(max(info.FirstOffset, l.next), cfg)
}

// segmentAgeMs returns the age of the active segment. It uses record timestamps if there are any,
// so that a follower rolls where its leader did, and otherwise the clock.
func (l *Log) segmentAgeMs(s *segment, maxTimestampMs, nowMs int64) int64 {
	if s.firstTs >= 0 && maxTimestampMs >= 0 {
		return maxTimestampMs - s.firstTs
	}
	return nowMs - s.createdMs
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
	if err := l.trimForRoll(old, base); err != nil {
		return nil, err
	}
	s, err := createSegment(l.fs, l.o.Files, l.dir, base, cfg, l.now())
	if err != nil {
		return nil, err
	}
	l.flush.dirty.Store(true)
	if err := l.sealForRoll(old, base); err != nil {
		s.markDeletedNow()
		return nil, err
	}
	l.addSegment(s)
	l.saveTxnChecksums(old)
	l.slog.Debug("segment rolled", "segment", base)
	if l.o.Flusher != nil {
		l.o.Flusher(l, base)
	}
	return s, nil
}

// syncFirstName makes the directory entry of a new log's first segment durable. Otherwise the first
// segment could be lost in a power failure while the second survives.
func (l *Log) syncFirstName() error {
	first := (*l.segments.Load())[0]
	if !l.flush.neverFlushed.Load() || first.named.Load() {
		return nil
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}
	first.named.Store(true)
	return nil
}

// onlyNames is a special offset for Options.Flusher. It requests only a sync of a new log's
// directory.
const onlyNames = 0

// prepareRoll syncs a new log's directory in the background, ahead of the first roll. Otherwise the
// roll would have to sync it, and would block appends for hundreds of milliseconds on a busy disk.
// The sync starts when the first segment becomes one eighth full, unless the log was already
// flushed.
//
// The second argument is the segment's size before the last append. mu is held.
func (l *Log) prepareRoll(s *segment, before int64, cfg *Config) {
	if mark := int64(cfg.SegmentBytes / 8); before < mark && s.written >= mark && l.flush.neverFlushed.Load() && l.o.Flusher != nil {
		l.o.Flusher(l, onlyNames)
	}
}

func (l *Log) syncFirstNameEarly() error {
	l.structure.Lock() // Keep the directory from being renamed.
	defer l.structure.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	if err := l.syncFirstName(); err != nil {
		return l.syncFailed(err)
	}
	return nil
}

// trimForRoll removes the preallocated zeros from the end of the old segment. If all of the
// segment's records are already flushed, trimForRoll also syncs the file. Without the sync, a crash
// could bring the zeros back for good, because recovery skips flushed segments.
func (l *Log) trimForRoll(old *segment, base int64) error {
	if trimmed, err := old.trim(); err != nil || !trimmed || l.flush.point.Load() < base {
		return err
	}
	if err := old.sync(false); err != nil {
		old.tooLong = true // Make the next roll trim and sync again.
		return l.syncFailed(err)
	}
	return nil
}

func (l *Log) sealForRoll(old *segment, base int64) error {
	if err := old.seal(); err != nil {
		return err
	}
	if l.flush.point.Load() >= base {
		// The recovery point has already reached the end of the old segment, for example because of
		// flush.messages=1. After a crash, recovery would skip the segment and trust its indexes.
		// So sync the indexes now.
		if err := old.sync(true); err != nil {
			return l.syncFailed(err)
		}
		old.flushed = true
	}
	return l.takeSnapshot(base)
}

// jitter returns a random reduction of segment.ms for one segment.
func jitter(cfg *Config) int64 {
	if cfg.SegmentJitterMs <= 0 {
		return 0
	}
	return rand.Int64N(min(cfg.SegmentJitterMs, cfg.segmentMs()) + 1)
}
