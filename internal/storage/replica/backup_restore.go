package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
)

// A topic that gregor backup restore fills is a mirrored topic whose batches a client brings. It
// differs in that clients cannot read it until it is open. A consumer would take the end of half a
// topic for its position, and commit that.

// largePartBytes is the size from which more parts of a restore are likely to follow.
const largePartBytes = 1 << 20

// ErrLogBehind means that a log ends below the offset that its restore has reached.
var ErrLogBehind = errors.New("the log lacks records that were restored")

// Restored is a part of a backup; see backupwire.Append for the meaning of the fields.
type Restored struct {
	Label       string
	From, Start int64
	Batches     []byte
}

// AppendRestored appends the batches that the log lacks, and blocks until the whole log is
// committed or ctx ends. It returns the end of the log, also with ErrLogBehind. It changes the
// batches in place. If the error is ErrLeftBehind, the caller must not reuse their memory.
func (p *Partition) AppendRestored(ctx context.Context, part Restored) (int64, error) {
	ld, err := p.leaderIn(NoEpoch)
	if err != nil {
		return 0, err
	}
	switch m := ld.mirrored; {
	case m == nil || m.Restore == "" || ld.epoch < m.Epoch():
		// The role may be older than the restore, if that has taken an existing topic.
		return 0, fmt.Errorf("%w: %s is not being restored", ErrNotLeader, p.subject())
	case m.Restore != part.Label || !m.Follows():
		return 0, fmt.Errorf("topic %s %w", p.topic, ErrOtherRestore)
	}
	target := MirrorTarget{ld}
	var end int64 // A write that is left behind may still set it, so it is not read after an error.
	isBehind := false
	err = target.write(func(l *log.Log) error {
		// A client repeats a request that has timed out, while the first one may still run.
		ld.restoring.Lock()
		defer ld.restoring.Unlock()
		end = l.WrittenEnd()
		// Gaps are legal, so only the client can tell that an election has lost the tail. Below the
		// start nothing is lost, because those records are about to be deleted.
		isBehind = end < part.From && part.Start < part.From
		if isBehind {
			return nil
		}
		batches, err := part.batchesFrom(end)
		if err == nil {
			err = target.appendTo(l, batches)
		}
		end = l.WrittenEnd()
		return err
	})
	if err != nil {
		return 0, err
	}
	if len(part.Batches) >= largePartBytes {
		ld.flushRestoredSoon(end)
	}
	// Also wait for skipped batches, which an earlier request or leader may have left uncommitted.
	err = p.WaitCommitted(ctx, Appended{LastOffset: end - 1, LeaderEpoch: ld.epoch})
	switch {
	case err != nil:
		return 0, err
	case isBehind:
		return end, ErrLogBehind
	case p.StartOffset() < part.Start && part.Start <= end:
		_, err = OnDisk(p, func() (*leader, error) { return p.raiseStart(part.Start, ld.epoch, (*log.Log).RaiseStart) })
	}
	if err == nil && len(part.Batches) == 0 {
		err = ld.flushRestored(end)
	}
	return end, err
}

// flushRestoredSoon lets the disk work while the next batches arrive. Otherwise it would only begin
// with the last flush, which also reports any failure of this one.
func (ld *leader) flushRestoredSoon(end int64) {
	if !ld.flushesRestored.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer ld.flushesRestored.Store(false)
		_ = ld.flushRestored(end)
	}()
}

func (ld *leader) flushRestored(end int64) error {
	_, err := OnDisk(ld.p, func() (none struct{}, _ error) { return none, ld.log.Load().Flush(end) })
	return err
}

// batchesFrom returns what must be appended to a log with the given end.
func (r *Restored) batchesFrom(end int64) ([]byte, error) {
	if len(r.Batches) == 0 && r.Start > end {
		return record.EmptyBatch(r.Start-1, time.Now().UnixMilli()), nil // The start cannot be beyond the end.
	}
	for rest := r.Batches; len(rest) > 0; {
		b, after, err := record.Next(rest)
		switch {
		case err != nil:
			return nil, err
		case b.BaseOffset() >= end:
			return rest, nil
		case b.NextOffset() > end:
			return nil, fmt.Errorf("%w: the log ends at offset %d, within the batch from %d to %d",
				log.ErrInvalidRecord, end, b.BaseOffset(), b.LastOffset())
		}
		rest = after
	}
	return nil, nil
}

// HasObeyedRestore reports whether this broker leads the partition in the state m of its restore.
// For a stopped topic it also requires that the markers of the aborted transactions are committed.
func (p *Partition) HasObeyedRestore(m *metadata.Mirrored) bool {
	ld, err := p.leaderIn(NoEpoch)
	if err != nil || m.Follows() || ld.epoch < m.Epoch() {
		return false
	}
	l := ld.log.Load()
	return !m.IsClosed() || l.LastStableOffset() >= l.EndOffset()
}
