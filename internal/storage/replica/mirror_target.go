package replica

import (
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
)

// MirrorTarget is a partition that this broker leads, in one leader epoch, as a mirror sees it. All
// methods fail once the epoch has ended.
type MirrorTarget struct{ ld *leader }

// AsMirrorTarget returns the leadership of the given epoch, with the topic's state in that epoch.
// The state is nil if the topic was never mirrored, or if this broker does not lead in that epoch.
func (p *Partition) AsMirrorTarget(epoch int32) (MirrorTarget, *metadata.Mirrored) {
	ld := p.role.Load().leader
	if ld == nil || ld.epoch != epoch || epoch < ld.mirrored.Epoch() {
		return MirrorTarget{}, nil
	}
	return MirrorTarget{ld}, ld.mirrored
}

// MirrorPosition describes the log of a MirrorTarget.
type MirrorPosition struct {
	Start         int64
	Stable        int64 // Stable is the last stable offset.
	HighWatermark int64
	End           int64 // End is where the next batch may begin.
	// UncommittedBytes estimates how far the followers are behind.
	UncommittedBytes int64
	Config           *log.Config

	partition *Partition // partition is nil for another kind of target.
}

// TombstonesKeptMs returns the lowest delete.retention.ms that the topic has had since a time.
func (at *MirrorPosition) TombstonesKeptMs(sinceMs int64) int64 {
	var m *metadata.Mirrored
	if p := at.partition; p != nil {
		m = p.manager.mirroredOf(p.id) // The leader's copy is as old as its epoch.
	}
	return m.ShortestKeptMs(at.Config.DeleteRetentionMs, sinceMs)
}

// Position returns the offsets of the log, or why the log takes no records now.
func (t MirrorTarget) Position() (MirrorPosition, error) {
	return OnDisk(t.ld.p, func() (MirrorPosition, error) {
		if err := t.check(); err != nil {
			return MirrorPosition{}, err
		}
		l := t.ld.log.Load()
		at := MirrorPosition{
			Start: l.StartOffset(), Stable: l.LastStableOffset(), HighWatermark: l.HighWatermark(), End: l.WrittenEnd(), Config: l.Config(),
			partition: t.ld.p,
		}
		if at.HighWatermark < at.End {
			at.UncommittedBytes = l.BytesFrom(at.HighWatermark, l.EndOffset())
		}
		return at, nil
	})
}

// check returns why the mirror must not append. With too few in-sync replicas nothing would be
// committed, and the leader would only get further ahead of its followers.
func (t MirrorTarget) check() error {
	p := t.ld.p
	if _, err := p.leaderIn(t.ld.epoch); err != nil {
		return err
	}
	switch {
	case !t.ld.mirrored.Follows():
		return p.errorf(ErrNotLeader)
	case t.ld.mirrorObstacle != nil:
		return t.ld.mirrorObstacle
	case !t.ld.hasMinISR():
		return p.errorf(ErrNotEnoughReplicas)
	}
	return nil
}

// BatchAt returns the local batch that contains offset, or nil.
func (t MirrorTarget) BatchAt(offset int64) (record.Batch, error) {
	return OnDisk(t.ld.p, func() (record.Batch, error) { return t.ld.log.Load().BatchAt(offset) })
}

// Append appends whole batches that have their offsets, and gives them this leader's epoch in
// place. That field is outside the checksum. If the error is ErrLeftBehind, the caller must not
// reuse the memory of the batches.
func (t MirrorTarget) Append(batches []byte) error {
	return t.write(func(l *log.Log) error { return t.appendTo(l, batches) })
}

func (t MirrorTarget) appendTo(l *log.Log, batches []byte) error {
	for len(batches) > 0 {
		size, records, err := t.stamp(batches, l.Config().SegmentBytes)
		if err == nil {
			_, err = l.AppendStreamed(batches[:size], t.ld.epoch)
		}
		if err != nil {
			return err
		}
		t.ld.p.traffic.RecordsIn.Add(records)
		t.ld.p.traffic.BytesIn.Add(int64(size))
		batches = batches[size:]
	}
	return nil
}

// stamp sets the leader epoch of as many batches as fit into maxBytes, but of at least one.
func (t MirrorTarget) stamp(batches []byte, maxBytes int) (size int, records int64, _ error) {
	for size < len(batches) {
		b, _, err := record.Next(batches[size:])
		if err != nil {
			return 0, 0, err
		}
		if size > 0 && size+len(b) > maxBytes {
			break
		}
		b.SetLeaderEpoch(t.ld.epoch)
		size += len(b)
		records += int64(b.NumRecords())
	}
	return size, records, nil
}

// AbortOpen aborts the open transactions, with markers at offsets below the given one. The source
// has deleted the records of these offsets, and with them perhaps its own markers. If there are
// more transactions than free offsets, the others stay open.
func (t MirrorTarget) AbortOpen(below int64) error {
	return t.write(func(l *log.Log) error {
		for _, open := range l.OpenTransactionsBelow(below) {
			if l.WrittenEnd() >= below {
				break
			}
			if _, err := l.AppendMarker(abortMarker(open), t.ld.epoch); err != nil {
				return err
			}
		}
		return nil
	})
}

// write changes the log while the role cannot change; see Partition.append.
func (t MirrorTarget) write(change func(*log.Log) error) error {
	p := t.ld.p
	_, err := OnDisk(p, func() (none struct{}, err error) {
		if err := p.checkDisk(); err != nil {
			return none, err
		}
		p.roleMu.RLock()
		err = t.check()
		if err == nil {
			err = change(t.ld.log.Load())
		}
		p.roleMu.RUnlock()
		t.ld.appended(0)
		return none, err
	})
	return err
}

// RaiseStart follows the log start of the source. The offset must be committed. A topic with
// deletion.protection keeps its records until its own retention removes them.
func (t MirrorTarget) RaiseStart(offset int64) error {
	p := t.ld.p
	if config.IsProtected(p.manager.current.Load().Config(metadata.TopicConfig, p.topic)) {
		return nil
	}
	_, err := OnDisk(p, func() (*leader, error) { return p.raiseStart(offset, t.ld.epoch, (*log.Log).RaiseStart) })
	return err
}

// MirrorState is what the commands of a mirror must know about a partition that this broker leads.
type MirrorState struct {
	LeaderEpoch                       int32
	Start, Stable, HighWatermark, End int64
	// Cut is where the mirrored records end, if the topic was ever mirrored.
	Cut int64
	// CompactedTo and TieredTo are the offsets below which the log is compacted, and copied to the
	// remote store, or -1.
	CompactedTo, TieredTo int64
	// SetAside counts the offsets that a reverse has taken out of the log in this epoch.
	SetAside int64
	// Obstacle says why a reversed log cannot follow.
	Obstacle error
}

// MirrorState describes the log of a partition that this broker leads. It does not use the disk.
func (p *Partition) MirrorState() (MirrorState, error) {
	ld, err := p.leaderIn(NoEpoch)
	if err != nil {
		return MirrorState{}, err
	}
	l := ld.log.Load()
	s := MirrorState{
		LeaderEpoch: ld.epoch, Start: l.StartOffset(), Stable: l.LastStableOffset(), HighWatermark: l.HighWatermark(), End: l.EndOffset(),
		CompactedTo: l.CompactedTo(), TieredTo: l.Copied(), SetAside: ld.setAside, Obstacle: ld.mirrorObstacle,
	}
	if ld.mirrored != nil {
		s.Cut = ld.cut()
	}
	return s, nil
}

// ReadableBytes returns the size of the records from the log start on, including the remote ones.
func (p *Partition) ReadableBytes() (int64, error) {
	l := p.log.Load()
	if l == nil {
		return 0, p.errorf(ErrNotLeader)
	}
	// In this order, a segment that leaves the disk meanwhile counts twice, and is never left out.
	local, err := OnDisk(p, l.ReadableBytes)
	if err != nil || !l.HasRemotePart() {
		return local, err
	}
	tier, err := p.tier()
	if err != nil {
		return 0, err
	}
	remote, err := tier.RemoteBytes(l)
	return local + remote, err
}
