package log

import (
	"fmt"
	"math/rand/v2"
)

// segmentFor returns the segment for an append: a new one if the active one is full or too old. mu is held.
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

// segmentAgeMs returns the age of a segment: by its timestamps if it has some, so that a copied log is rolled like the original;
// otherwise by the clock.
func (l *Log) segmentAgeMs(s *segment, maxTimestampMs, nowMs int64) int64 {
	if s.firstTs >= 0 && maxTimestampMs >= 0 {
		return maxTimestampMs - s.firstTs
	}
	return nowMs - s.createdMs
}

// RollIfOld seals the active segment if its first record was appended more than segment.ms ago. Otherwise only the next append would,
// which may never come. The clock counts, so that old timestamps make no small segments, and future ones delay nothing.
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

// firstAppendMs is an estimate after a restart, when createdMs is the time of the last write.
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

// roll seals the active segment and creates one at base. After an error the old one stays active. mu is held.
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

// syncFirstName syncs the name of a new log's first segment: a power failure must not leave the second segment without it.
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

// onlyNames is an offset for Options.Flusher below which there is no record: only the names of a new log are to be synced.
const onlyNames = 0

// prepareRoll has the flusher call syncFirstNameEarly while the segment fills. In roll the appends would wait for it, and a busy disk takes
// hundreds of milliseconds. before is the size of the segment before the last append. mu is held.
func (l *Log) prepareRoll(s *segment, before int64, cfg *Config) {
	if mark := int64(cfg.SegmentBytes / 8); before < mark && s.written >= mark && l.flush.neverFlushed.Load() && l.o.Flusher != nil {
		l.o.Flusher(l, onlyNames)
	}
}

func (l *Log) syncFirstNameEarly() error {
	l.structure.Lock() // the directory stays where it is
	defer l.structure.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	if err := l.syncFirstName(); err != nil {
		return l.syncFailed(err)
	}
	return nil
}

// trimForRoll removes zeros after the records, and syncs that before there is a segment at the recovery point: after that, a
// crash recovery does not read the old segment.
func (l *Log) trimForRoll(old *segment, base int64) error {
	if trimmed, err := old.trim(); err != nil || !trimmed || l.flush.point.Load() < base {
		return err
	}
	if err := old.sync(false); err != nil {
		old.tooLong = true // for the next try
		return l.syncFailed(err)
	}
	return nil
}

func (l *Log) sealForRoll(old *segment, base int64) error {
	if err := old.seal(); err != nil {
		return err
	}
	if l.flush.point.Load() >= base {
		// A recovery point at or above a segment's base offset says that the segments before it are on disk with their indexes.
		// With flush.messages=1 the records are; this syncs the indexes.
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
