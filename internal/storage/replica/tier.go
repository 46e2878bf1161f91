package replica

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// Tier is the remote tier of the logs (KIP-405): it has the records between the start of a log and its local start.
type Tier interface {
	// Read returns remote records, or says that they are on their way. It never waits.
	Read(l *log.Log, q log.RemoteRead) (log.RemoteRecords, error)
	// OffsetForTimestamp returns the first record below the local start with a timestamp at or after the given one; offset -1 if
	// there is none. If ctx has ended, it asks the store nothing, and fails unless it knows that all those records are older.
	OffsetForTimestamp(ctx context.Context, l *log.Log, timestamp int64) (offset, found int64, epoch int32, err error)
	// StateAt returns the state after the finished segment that has an offset in a leader epoch. The caller sets Start. The records
	// of l count only for LacksBelow. It returns ErrCopyLost if the segment is missing or damaged.
	StateAt(ctx context.Context, l *log.Log, offset int64, epoch int32) (log.RemoteState, error)
	// LostEnd looks at the copies of the records between two offsets, which have the given leader epochs. It returns the offset after
	// the last record whose copy is lost; 0 if there is none.
	LostEnd(ctx context.Context, l *log.Log, epochs []log.EpochStart, from, end int64) (int64, error)
	log.RemoteCopies
	// Newest returns the newest record of any lineage that is known to be copied; offset -1 if there is none. It never waits.
	Newest(topic string, id metadata.UUID, index int32) (offset int64, epoch int32, err error)
}

// tier returns the remote tier, or an error on a broker without one.
func (p *Partition) tier() (Tier, error) {
	if p.manager.o.Tier == nil {
		return nil, fmt.Errorf("%w: %s: tiered storage is off on this broker; set remote.log.storage.system.enable=true and name the store",
			ErrTierUnavailable, p.subject())
	}
	return p.manager.o.Tier, nil
}

// isRemote reports whether only the remote tier has an offset. The local start is loaded first: the other order would let retention
// pass between the two loads, and make an offset of a log without tiering look remote.
func isRemote(l *log.Log, offset int64) bool {
	return offset < l.LocalStartOffset() && offset >= l.StartOffset()
}

// tieredReplicas are the replicas that Manager.Tiered lists. Its mutex is a leaf.
type tieredReplicas struct {
	mu  sync.Mutex
	set map[*Partition]struct{}
}

// Tiered returns the replicas that involve tiered storage, by name: their topics have it, or give up their remote records, or
// their logs have a remote part. A replica in the list may have no log.
func (m *Manager) Tiered() []*Partition {
	m.tiered.mu.Lock()
	list := slices.Collect(maps.Keys(m.tiered.set))
	m.tiered.mu.Unlock()
	list = slices.DeleteFunc(list, func(p *Partition) bool { return !p.isTiered() })
	slices.SortFunc(list, (*Partition).compare)
	return list
}

func (p *Partition) isTiered() bool {
	if p.role.Load().gone {
		return false
	}
	c := p.config.Load().Log
	if c != nil && (c.Tiering.Enabled || c.Tiering.DeleteOnDisable) || p.Waits() != nil {
		return true
	}
	l := p.log.Load()
	return l != nil && l.HasRemotePart()
}

// noteTiered is called after a change of the replica's role, settings or log.
func (p *Partition) noteTiered() {
	m := p.manager
	m.tiered.mu.Lock()
	_, was := m.tiered.set[p]
	is := p.isTiered()
	if is {
		m.tiered.set[p] = struct{}{}
	} else {
		delete(m.tiered.set, p)
	}
	m.tiered.mu.Unlock()
	if (was || is) && m.o.OnTiered != nil {
		m.o.OnTiered()
	}
}

// RaiseStart raises the log start for the retention of remote records, if this broker still leads in an epoch. The followers learn of
// it with their next fetch. The error is log.ErrOffsetOutOfRange for an offset above the high watermark.
func (p *Partition) RaiseStart(offset int64, leaderEpoch int32) error {
	_, err := p.raiseStart(max(offset, 0), leaderEpoch) // for the log, -1 would stand for all records
	return err
}
