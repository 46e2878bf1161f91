package log

// Most rolls need no sync, because the old segment is flushed in the background afterwards. Two
// kinds of rolls must wait for the disk, with Log.mu held:
//   - the first roll of a log that was never flushed (see syncFirstName)
//   - the roll of a segment that is already flushed to its end (see sealForRoll)
//
// The partitions of a topic tend to roll together, within one Produce request or one Fetch
// response. They would then wait one after the other. This file does the same syncs ahead of the
// roll, in the background and without the lock. That is only an optimization: the roll checks for
// itself what is still missing.

// lacksFirstName reports whether the directory entry of the first segment may not be durable.
func (l *Log) lacksFirstName() bool {
	return l.flush.neverFlushed.Load() && !(*l.segments.Load())[0].named.Load()
}

// syncFirstName makes the directory entry of a new log's first segment durable. Otherwise the first
// segment could be lost in a power failure while the second survives.
func (l *Log) syncFirstName() error {
	first := (*l.segments.Load())[0]
	if !l.lacksFirstName() {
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

// prepareFirstRoll requests the sync of a new log's directory when the first segment becomes one
// eighth full. On a busy disk, that sync would block appends for hundreds of milliseconds.
//
// The second argument is the segment's size before the last append. mu is held.
func (l *Log) prepareFirstRoll(s *segment, before int64, cfg *Config) {
	if mark := int64(cfg.SegmentBytes / 8); before < mark && s.written >= mark && l.lacksFirstName() && l.o.Flusher != nil {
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

// announceSlowRoll calls Options.SlowRoll if the imminent roll must wait for the disk, and other
// logs are likely to be in the same state. mu is held.
func (l *Log) announceSlowRoll(byAge bool, timestampMs int64) {
	if l.o.SlowRoll != nil && (l.lacksFirstName() || byAge && l.mustSyncSeal()) {
		l.o.SlowRoll(timestampMs)
	}
}

// mustSyncSeal reports whether a roll would have to sync the active segment. mu is held.
func (l *Log) mustSyncSeal() bool {
	s := l.active()
	return s.written > 0 && l.flush.point.Load() >= l.next && !s.isDurablySealed()
}

// PrepareRoll does the syncs for which an append with the given timestamp would have to wait before
// it could roll the log. It does not block appends, and does not roll.
func (l Maintenance) PrepareRoll(timestampMs int64) error {
	if l.lacksFirstName() && l.Size() > 0 {
		return l.syncFirstNameEarly()
	}
	// Log.structure keeps the directory from being renamed, and the segment from being truncated.
	// Its holder may need a long time, in which other logs could be prepared.
	if l.RecoveryPoint() < l.EndOffset() || !l.structure.TryLock() {
		return nil
	}
	defer l.structure.Unlock()
	s, err := l.sealIfDue(timestampMs)
	if s == nil {
		return err
	}
	// An append may continue the segment meanwhile. The segment then no longer counts as sealed.
	if err := s.sync(true); err != nil {
		return l.syncFailed(err)
	}
	return nil
}

// sealIfDue seals and returns the active segment if its roll is due and would have to sync it.
// Otherwise it returns nil.
func (l *Log) sealIfDue(timestampMs int64) (*segment, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.active()
	if l.usable() != nil || !l.isTooOld(s, l.config.Load(), timestampMs, l.now().UnixMilli()) || !l.mustSyncSeal() {
		return nil, nil
	}
	if _, err := s.trimAndSeal(); err != nil {
		return nil, l.writeFailed(err)
	}
	return s, nil
}
