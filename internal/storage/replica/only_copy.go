package replica

// With acks=all, a record survives a power failure of any one broker. Usually that needs no sync,
// because a second broker has the record. While the leader is alone in the ISR, it has the only
// copy, so the high watermark waits until that copy is on the disk. Producers, coordinators and
// consumers all go by the high watermark, so none of them relies on a record that could vanish.
//
// The decision is made when the high watermark moves, and not at the append, because the ISR may
// shrink in between. A leader that is left alone also syncs the records that are committed already:
// the other copies may be gone, or may be truncated if this broker leads again after the failure.
//
// Records of acks=0 and acks=1 ask for no sync. Only their readers wait, if records of acks=all are
// being synced at the same time.

// onlyCopy tracks which records a leader must sync if it is alone in the ISR. leader.mu guards it.
type onlyCopy struct {
	// end is the offset after the last record that was appended with acks=all. The records of
	// earlier leader epochs count as such, because the log does not say how they were sent.
	end int64
	// appending counts the appends with acks=all that have begun, and are not yet included in end.
	// Their records may be in the log already, and another goroutine must not commit them.
	appending int
}

// beginAcksAll announces an append with acks=all, or returns false if too few replicas are in sync.
// After true, the caller must call endAcksAll.
func (ld *leader) beginAcksAll() bool {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if len(ld.isr) < ld.minISR() {
		return false
	}
	ld.onlyCopy.appending++
	return true
}

// endAcksAll notes the offset after the appended records, or 0 if the append has failed. The caller
// must then let the high watermark advance.
func (ld *leader) endAcksAll(end int64) {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	ld.onlyCopy.appending--
	ld.onlyCopy.end = max(ld.onlyCopy.end, end)
}

// syncOnlyCopy begins the sync that a leader needs if it is alone in the ISR, and returns hw, or
// the lower offset up to which it may commit for now. The end of the sync calls Partition.flushed.
// ld.mu is held.
func (ld *leader) syncOnlyCopy(hw int64) int64 {
	if len(ld.isr) > 1 || !ld.p.config.Load().SyncsOnlyCopy {
		return hw
	}
	l := ld.log.Load()
	wanted := min(ld.onlyCopy.end, l.EndOffset())
	synced := l.SyncedEnd()
	if synced >= wanted && ld.onlyCopy.appending == 0 {
		return hw
	}
	if synced < wanted {
		l.FlushInBackground(wanted)
	}
	return min(hw, synced)
}
