package replica

import (
	"fmt"
	"math"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
)

// This file has the rules for a mirrored topic; see [metadata.Mirrored] and
// docs/decisions/0050-mirrors.md. Each change of the topic's state begins a new leader epoch. So a
// leader reads the state once, and the change of role is what fences producers and the mirror.

// mirroredOf returns the mirror's setting of a topic, which may be in the trash, or nil.
func (m *Manager) mirroredOf(id metadata.UUID) *metadata.Mirrored {
	return m.parseMirrored(m.current.Load().SettingsByID(id))
}

// parsedMirrored is the value of a topic's setting gregor.mirror, with its text.
type parsedMirrored struct {
	text  string
	value *metadata.Mirrored
}

// parseMirrored is like [metadata.MirroredOf], but remembers the last result. The partitions of a
// topic change their roles together, and the setting of a reversed topic has a number for each.
func (m *Manager) parseMirrored(settings map[string]string) *metadata.Mirrored {
	text, found := settings[config.MirrorKey]
	if !found {
		return nil
	}
	last := m.lastMirrored.Load()
	if last == nil || last.text != text {
		last = &parsedMirrored{text, metadata.MirroredOf(settings)}
		m.lastMirrored.Store(last)
	}
	return last.value
}

// checkNotMirrored refuses the write of a client to a mirrored topic that is not open.
func (ld *leader) checkNotMirrored() error {
	switch m := ld.mirrored; {
	case m == nil:
		return nil
	case ld.epoch < m.Epoch():
		return ld.p.errorf(ErrNotLeader) // The next role is on its way.
	case m.IsRestoring():
		return fmt.Errorf("topic %s %w", ld.p.topic, ErrRestoring)
	case m.IsClosed():
		return fmt.Errorf("topic %s %w %s; write to the source, or open the topic with gregor mirror promote or failover",
			ld.p.topic, ErrMirrored, m.Mirror)
	}
	return nil
}

// epochEnd is like [log.Log.EndOffsetForEpoch], but also answers for an epoch of the source.
//
// A consumer that moves here without a restart asks where the epoch of its last record ends. By the
// usual rule that is where the log starts, and the consumer would read everything again. The answer
// is instead the cut: the offset up to which this log is a copy of the source.
//
// The epoch just below the first one is not the source's, whose epochs are far lower. A new
// follower of a tiered log asks for it, to learn the epoch of the last remote record.
func (ld *leader) epochEnd(asked int32) (epoch int32, end int64) {
	m := ld.mirrored
	if m == nil || asked <= m.Own || asked >= m.First-1 {
		return ld.log.Load().EndOffsetForEpoch(asked)
	}
	return asked, ld.cut()
}

// cut returns the offset at which the mirrored records end, or the high watermark while the topic
// follows. If the log starts after that offset, it returns the start.
func (ld *leader) cut() int64 {
	l := ld.log.Load()
	if stop := ld.mirrored.Stop; stop > 0 && ld.epoch >= stop {
		return l.StartOfEpoch(stop)
	}
	return l.HighWatermark()
}

// prepareMirrored brings the log of a mirrored topic in line with the topic's state, before the
// role of mp begins. It returns why the log cannot take the records of the source, or nil.
func (p *Partition) prepareMirrored(l *log.Log, m *metadata.Mirrored, mp *metadata.Partition) error {
	if m == nil || l == nil {
		return nil
	}
	note := log.MirrorNote{OpenEpoch: m.Open}
	hasObeyed, err := p.obeyReverse(l, m, mp)
	// In an earlier epoch the leader may not know of the reverse, and can give the log its former
	// offsets back.
	if hasObeyed && mp.LeaderEpoch >= m.First {
		note.ReversedEpoch = m.First
	}
	_ = l.NoteMirror(note) // The next append tries again, and fails if it must.
	return err
}

// lastEpoch returns the leader epoch of the last record. For an empty log it returns the epoch at
// its end, or -1.
func lastEpoch(l *log.Log) int32 { return l.EpochForOffset(max(l.EndOffset()-1, l.StartOffset())) }

// abortThoseOfSource aborts the open transactions that began in a cluster which the topic has
// stopped to follow. They have no coordinator here, and would block read_committed for ever. Every
// later leader checks again, because it may lack the markers. It returns the other transactions.
func (p *Partition) abortThoseOfSource(l *log.Log, m *metadata.Mirrored, open []openTxn, leaderEpoch int32) (own []openTxn, _ error) {
	if m == nil {
		return open, nil
	}
	if leaderEpoch < m.Epoch() {
		return nil, nil // The next role is on its way, and this one takes no writes.
	}
	// If a transaction's first record is deleted, its epoch is unknown. But until a client has
	// written here, every transaction is one of the source.
	hasOwnRecords := !m.IsClosed() && lastEpoch(l) >= m.Open
	for _, t := range open {
		if hasOwnRecords && !t.precedes(m.Stop) {
			own = append(own, t)
			continue
		}
		if _, err := l.AppendMarker(abortMarker(t.State), leaderEpoch); err != nil {
			return nil, err
		}
		if m.Restore != "" {
			continue // Any backup of a running cluster has open transactions, so they get no warning.
		}
		p.manager.logger.Warn("aborting a transaction that was open at the source of a mirror; other partitions may have its commit",
			"topic", p.topic, "partition", p.index, "producer_id", t.ProducerID, "first_offset", t.CurrentTxnStartOffset)
	}
	return own, nil
}

// abortMarker returns the marker for a transaction of the source. Its producer epoch is higher than
// that of the transaction, so that no later batch can pass for a retry of a mirrored one.
func abortMarker(open producer.State) log.Marker {
	return log.Marker{
		ProducerID:       open.ProducerID,
		ProducerEpoch:    min(open.ProducerEpoch, math.MaxInt16-1) + 1,
		CoordinatorEpoch: max(open.CoordinatorEpoch, 0),
	}
}
