package replica

import (
	"sync/atomic"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
)

// leaderLog is the log of a leader. It changes within a leader epoch when the replica moves to another log directory. No append
// runs at that moment; a read of the old log gets log.ErrClosed, and is repeated: see awaitSwitch.
type leaderLog struct{ current atomic.Pointer[log.Log] }

func (l *leaderLog) load() *log.Log     { return l.current.Load() }
func (l *leaderLog) store(to *log.Log)  { l.current.Store(to) }
func (l *leaderLog) StartOffset() int64 { return l.load().StartOffset() }
func (l *leaderLog) EndOffset() int64   { return l.load().EndOffset() }

func (l *leaderLog) HighWatermark() int64                     { return l.load().HighWatermark() }
func (l *leaderLog) LastStableOffset() int64                  { return l.load().LastStableOffset() }
func (l *leaderLog) SetHighWatermark(offset int64) bool       { return l.load().SetHighWatermark(offset) }
func (l *leaderLog) EpochForOffset(offset int64) int32        { return l.load().EpochForOffset(offset) }
func (l *leaderLog) Producers() []producer.State              { return l.load().Producers() }
func (l *leaderLog) BytesFrom(offset, limit int64) int64      { return l.load().BytesFrom(offset, limit) }
func (l *leaderLog) EndOffsetForEpoch(e int32) (int32, int64) { return l.load().EndOffsetForEpoch(e) }

func (l *leaderLog) AppendGuarded(records []byte, epoch int32, origin log.Origin, guard producer.Guard) (log.AppendInfo, error) {
	return l.load().AppendGuarded(records, epoch, origin, guard)
}

func (l *leaderLog) AppendMarker(m log.Marker, epoch int32) (log.AppendInfo, error) {
	return l.load().AppendMarker(m, epoch)
}

func (l *leaderLog) StartVerification(id int64, epoch int16, sequence int32, adds bool) (producer.Guard, error) {
	return l.load().StartVerification(id, epoch, sequence, adds)
}

func (l *leaderLog) DeleteRecordsBefore(offset int64) (int64, error) {
	return l.load().DeleteRecordsBefore(offset)
}
