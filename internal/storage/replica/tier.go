package replica

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logfile"
)

// Tier is the remote tier (KIP-405), which stores the records between a log's start offset and its
// local start offset.
type Tier interface {
	// Read returns remote records, or a pending download. It never blocks.
	Read(l *log.Log, q log.RemoteRead) (log.RemoteRecords, error)
	// OffsetForTimestamp returns the first record below the local log start whose timestamp is at
	// least the given timestamp, or offset -1. If ctx has already ended, it sends no request to the
	// store, and succeeds only if all remote records are known to be older.
	OffsetForTimestamp(ctx context.Context, l *log.Log, timestamp int64) (offset, found int64, epoch int32, err error)
	// StateAt finds the fully uploaded segment that contains offset in the given leader epoch. It
	// returns the leader epochs and the producer state at the end of that segment, or ErrCopyLost
	// if the segment is missing or damaged.
	//
	// The local log's records affect only the result's LacksBelow field, which tells which local
	// records the remote store lacks. The caller must fill in the result's Start field.
	StateAt(ctx context.Context, l *log.Log, offset int64, epoch int32) (log.RemoteState, error)
	// LostEnd checks that the remote store has the records in [from, end), with the given leader
	// epochs. It returns the offset after the last record whose remote segment is missing or
	// damaged, or 0 if there is no such record.
	LostEnd(ctx context.Context, l *log.Log, epochs []logfile.EpochStart, from, end int64) (int64, error)
	logdirs.RemoteCopies
	// Newest returns the offset and leader epoch of the newest record that any leader is known to
	// have uploaded. That may be a record that an unclean election has since dropped. The offset is
	// -1 if there is none. Newest never blocks.
	Newest(topic string, id metadata.UUID, index int32) (offset int64, epoch int32, err error)
	// RemoteBytes returns the size of the records between the log start and the local log start.
	// The share of a segment that reaches beyond those offsets is an estimate. It never blocks.
	RemoteBytes(l *log.Log) (int64, error)
}

// tier returns the remote tier, or an error on a broker without one.
func (p *Partition) tier() (Tier, error) {
	if p.manager.o.Tier == nil {
		return nil, fmt.Errorf("%w: %s: tiered storage is off on this broker; set remote.log.storage.system.enable=true and name the store",
			ErrTierUnavailable, p.subject())
	}
	return p.manager.o.Tier, nil
}

// isRemote reports whether only the remote tier has the record at offset.
//
// The local log start offset must be read before the log start offset. Retention may raise both
// between the two reads. In the opposite order, a deleted offset could then look remote, even in a
// log without tiered storage.
func isRemote(l *log.Log, offset int64) bool {
	return offset < l.LocalStartOffset() && offset >= l.StartOffset()
}

// tieredReplicas is the set of this broker's replicas that use tiered storage or still have remote
// records. No other lock is taken while mu is held.
type tieredReplicas struct {
	mu  sync.Mutex
	set map[*Partition]struct{}
}

// Tiered returns the replicas that involve tiered storage, sorted by name. A replica is included if
// its topic sets remote.storage.enable or remote.log.delete.on.disable, if it waits for the remote
// store, or if it has remote records. A returned replica may have no log.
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

// noteTiered updates the set of tiered replicas, and calls OnTiered. Call it after each change of
// the replica's role, settings or log.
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

// RaiseStart raises the log start offset on behalf of remote retention, if this broker still leads
// in leaderEpoch, and makes the offset durable. The followers learn it with their next fetch. The
// error is log.ErrOffsetOutOfRange for an offset above the high watermark.
func (p *Partition) RaiseStart(offset int64, leaderEpoch int32) error {
	offset = max(offset, 0) // The log would interpret -1 as "delete all records".
	_, err := p.raiseStart(offset, leaderEpoch, (*log.Log).DeleteRecordsBefore)
	return err
}
