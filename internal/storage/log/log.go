package log

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// Log is the log of one partition. Use Open to create one.
//
// Readers rely on atomics instead of locks. An append writes the bytes, then stores the segment's
// size, and then the end offset. A new segment is added to the list before the end offset moves
// into it. So every offset below the end offset can be read.
//
// The lock order is structure, mu, remote.noting or segment.mu, and finally flush.mu.
type Log struct {
	o    Options
	fs   vfs.FS
	dir  string
	slog *slog.Logger
	now  func() time.Time
	id   [16]byte

	config atomic.Pointer[Config]
	// segments is sorted by base offset, and never empty. The elements of a published slice never
	// change.
	segments      atomic.Pointer[[]*segment]
	start         atomic.Int64
	end           atomic.Int64
	highWatermark atomic.Int64
	// unconfirmed is the offset up to which records may have been committed before a crash. After a
	// crash, the high watermark comes from a checkpoint and may be too low. So TruncateAndKeep
	// saves the records between the two offsets instead of deleting them.
	unconfirmed atomic.Int64
	// unstable is the first offset of the oldest open or unreplicated transaction, or MaxInt64.
	unstable atomic.Int64
	// unreplicated is non-nil while the marker of an ended transaction may still be above the high
	// watermark. LastStableOffset then computes its result from the transactions in this field,
	// instead of reading l.unstable.
	unreplicated atomic.Pointer[producer.UnstableTxns]
	failed       atomic.Pointer[error]
	onStartMoved atomic.Pointer[func()] // onStartMoved is the callback of OnStartMoved, or nil.

	// structure is held while segments are removed or replaced, including the slow file operations.
	// Appends and reads do not need it.
	structure sync.Mutex

	// mu serializes appends, and is held for every change of the list of segments.
	mu sync.Mutex
	// next is the offset after the last written record. With flush.messages, the end offset that
	// readers see (l.end) catches up with it only after the fsync.
	next      int64
	epochs    *epochs
	producers producer.Table
	snapshots []int64 // offsets of the snapshot files, ascending
	closed    bool
	// cut is true if Open removed records or found some missing; see Status.LostRecords.
	cut bool
	// recovered is true if the log was recovered after an unclean stop, and SyncRecovered has yet
	// to make the result durable.
	recovered atomic.Bool

	// unsyncedSnapshots holds the offsets of the producer snapshots that are not synced yet. Their
	// files still end in .tmp.
	unsyncedSnapshots []int64
	// truncations counts the truncations of the log. Code that releases mu compares the count
	// afterwards, to see whether the log was truncated meanwhile.
	truncations int
	// txnChecksums is the number of entries in the file gregor-txn-checksums, or -1 if that file
	// must be rewritten.
	txnChecksums int

	// oldestSnapshots holds the offsets of the two oldest producer snapshots that Open found.
	// Apache Kafka may have written them as placeholders, so an empty one does not prove that the
	// log had no producers; see mayBePlaceholder.
	oldestSnapshots []int64

	totals atomic.Pointer[sealedTotals]
	// hole is the range of offsets whose segment files an operator has removed, or nil.
	hole atomic.Pointer[Hole]
	// gap is the range of offsets between the last record and the log end offset. It arises when a
	// compacted log is truncated at an offset whose preceding records were compacted away.
	gap   atomic.Pointer[gap]
	flush flusher
	// compactedTo is the offset below which the log is compacted, or -1 if it never was.
	compactedTo atomic.Int64

	saver      startSaver
	retention  retentionState
	damage     damageState
	remote     remotePart
	refill     refill
	mirror     mirrorState
	successors successorsFileState

	recompressor record.Recompressor
}

// Open opens a log, and recovers it after a crash. It creates the log if the directory is missing
// or empty. Besides errors of the file system, it returns:
//   - ErrCorrupt if damaged records had been flushed, or are followed by intact records.
//   - ErrInconsistent if the directory belongs to another topic.
func Open(o Options) (*Log, error) {
	o.Config = cmp.Or(o.Config, DefaultConfig().Provisional())
	if o.Clock == nil {
		o.Clock = time.Now
	}
	o.FS = cmp.Or[vfs.FS](o.FS, vfs.OS{})
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	l := &Log{o: o, fs: o.FS, dir: o.Dir, now: o.Clock,
		slog: o.Logger.With("topic", o.Topic, "partition", o.Partition)}
	l.flush.init()
	l.config.Store(o.Config)
	l.unstable.Store(math.MaxInt64)
	l.compactedTo.Store(-1)
	l.remote.copied.Store(-1)
	err := l.load()
	if err == nil {
		l.doubtLoadedStart()
		err = l.trySaveSuspicion()
	}
	if err == nil {
		err = l.refreshRemoteNote()
	}
	if err != nil {
		if list := l.segments.Load(); list != nil {
			for _, s := range *list {
				s.retire()
			}
		}
		return nil, fmt.Errorf("opening log %s: %w", o.Dir, err)
	}
	if o.NoteID != nil && l.flush.neverFlushed.Load() && l.id != [16]byte{} {
		l.flush.syncID = o.NoteID(l.id)
	}
	if o.CompactedTo != nil {
		l.compactedTo.Store(min(*o.CompactedTo, l.EndOffset()))
	}
	l.SetConfig(o.Config)
	return l, nil
}

// Name returns the topic and the partition of the log.
func (l *Log) Name() ident.TopicPartition {
	return ident.TopicPartition{Topic: l.Topic(), Partition: l.o.Partition}
}

// Topic returns the topic's name.
func (l *Log) Topic() string { return l.o.Topic }

// RemoteTopic returns the name of the topic in the remote tier.
func (l *Log) RemoteTopic() string {
	if name := l.Config().RemoteName; name != "" {
		return name
	}
	return l.o.Topic
}

// Partition returns the partition's number.
func (l *Log) Partition() int32 { return l.o.Partition }

// TopicID returns the topic's id; zero if unknown.
func (l *Log) TopicID() [16]byte { return l.id }

// AssignTopicID stores the topic id of a log that has none, because the log predates topic ids or
// has lost its partition.metadata. It must not be called concurrently with TopicID.
func (l *Log) AssignTopicID(id [16]byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	err := logfile.WriteTopicID(l.fs, l.dir, id)
	if err != nil {
		return l.writeFailed(err)
	}
	l.id = id
	if l.o.GotIdentity != nil {
		l.o.GotIdentity()
	}
	return nil
}

// Dir returns the partition's directory.
func (l *Log) Dir() string { return l.o.Dir }

// Config returns the current configuration.
func (l *Log) Config() *Config { return l.config.Load() }

// SetConfig replaces the configuration. The caller must not modify c afterwards. If c disables
// tiered storage with remote.log.delete.on.disable, SetConfig raises the log start offset to the
// local start offset before it returns.
func (l *Log) SetConfig(c *Config) {
	if c.FlushMs != math.MaxInt64 && l.o.AnyFlushMs != nil {
		l.o.AnyFlushMs.Store(true)
	}
	if !c.provisional && !c.Tiering.Enabled {
		l.remote.doubted.Store(false)
	}
	switched := l.config.Swap(c).Tiering.Enabled != c.Tiering.Enabled
	if switched || l.changesRemotePart(c) {
		l.tieringChanged(switched)
	}
}

// MakeProvisional stops retention and compaction until the next SetConfig. It never waits for the
// disk.
func (l *Log) MakeProvisional() {
	for {
		c := l.config.Load()
		if l.config.CompareAndSwap(c, c.Provisional()) {
			return
		}
	}
}

// ConfigNeedsDisk reports whether SetConfig(c) may block on disk I/O.
func (l *Log) ConfigNeedsDisk(c *Config) bool {
	return l.Config().Tiering.Enabled != c.Tiering.Enabled || l.changesRemotePart(c)
}

func (l *Log) changesRemotePart(c *Config) bool {
	return c.Tiering.Enabled != l.remote.confirmed.Load() || !c.Tiering.Enabled && l.remote.possible.Load()
}

// StartOffset returns the first offset that may be read, locally or from the remote tier.
func (l *Log) StartOffset() int64 { return l.start.Load() }

// EndOffset returns the offset after the last record. With flush.messages, it advances only after
// the fsync.
func (l *Log) EndOffset() int64 { return l.end.Load() }

// HighWatermark returns the offset below which every record is replicated.
func (l *Log) HighWatermark() int64 { return l.highWatermark.Load() }

// LastStableOffset returns the offset below which every transaction is decided and replicated.
func (l *Log) LastStableOffset() int64 {
	// Load the high watermark first. A transaction that begins after this load lies above hw, so it
	// cannot be missed. In the opposite order, a transaction could begin and be replicated between
	// the loads, and the result would lie above its first offset.
	hw := l.highWatermark.Load()
	if txns := l.unreplicated.Load(); txns != nil {
		return min(hw, txns.FirstAt(hw))
	}
	return min(hw, l.unstable.Load())
}

// SetHighWatermark raises the high watermark, at most to the end of the log. Only a truncation
// lowers it.
func (l *Log) SetHighWatermark(offset int64) (moved bool) {
	offset = min(offset, l.end.Load())
	for {
		old := l.highWatermark.Load()
		if offset <= old {
			return false
		}
		if l.highWatermark.CompareAndSwap(old, offset) {
			break
		}
	}
	// Stop tracking the ended transactions whose markers are now below the high watermark. Readers
	// do not depend on this cleanup, so skip it if mu is busy. The holder of mu may be stuck on a
	// hung disk, and waiting would also stall the caller's work on other disks.
	if l.unreplicated.Load() != nil && l.mu.TryLock() {
		l.producers.MarkReplicated(l.highWatermark.Load())
		l.publishTxns()
		l.mu.Unlock()
	}
	return true
}

// publishTxns updates the first unstable offset for readers. mu is held.
func (l *Log) publishTxns() {
	// Clamp to the log start offset, because a transaction's first records may have been deleted.
	l.unstable.Store(max(l.producers.FirstUnstable(), l.start.Load()))
	l.unreplicated.Store(l.producers.UnstableTxns(l.start.Load()))
}

// Size returns the total size of the segments in bytes.
func (l *Log) Size() int64 {
	list := l.segments.Load()
	active := len(*list) - 1
	return l.sealedBytes(list, 0, active) + (*list)[active].size.Load()
}

// ReadableBytes is like Size, but leaves out the records below the log start. It reads the disk.
func (l *Log) ReadableBytes() (int64, error) {
	list := l.segments.Load()
	first, err := l.Read(l.LocalStartOffset(), l.EndOffset(), 1, true)
	if err != nil || first.Len() == 0 {
		return 0, err
	}
	defer first.Close()
	active := len(*list) - 1
	return l.sealedBytes(list, max(floor(*list, first.start), 0), active) + (*list)[active].size.Load() - first.position, nil
}

// Segments returns the number of segments.
func (l *Log) Segments() int { return len(*l.segments.Load()) }

// RecoveryPoint returns the offset below which everything is on disk.
func (l *Log) RecoveryPoint() int64 { return l.flush.point.Load() }

// SyncedEnd returns the offset below which the records survive a power failure. Unlike
// RecoveryPoint, it also advances while a full disk keeps the leader epochs from being saved.
func (l *Log) SyncedEnd() int64 { return l.flush.synced.Load() }

// Producers returns the state of all known producers, sorted by id.
func (l *Log) Producers() []producer.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.List()
}

// ExpireProducers forgets the producers idle for longer than producer.id.expiration.ms. It does
// nothing while the topic's settings are not known for certain (see Config.Provisional).
func (l Maintenance) ExpireProducers() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.producers.Expire(l.config.Load().producersExpiredAt(l.now().UnixMilli()))
}

// LatestEpoch returns the epoch of the last records; -1 if unknown.
func (l *Log) LatestEpoch() int32 { return l.epochs.latest() }

// EpochForOffset returns the leader epoch that an offset was written in; -1 if unknown.
func (l *Log) EpochForOffset(offset int64) int32 { return l.epochs.forOffset(offset) }

// EndOffsetForEpoch returns the log's largest leader epoch that is at most epoch, and its end
// offset (KIP-101). It returns -1, -1 if they are unknown.
func (l *Log) EndOffsetForEpoch(epoch int32) (foundEpoch int32, endOffset int64) {
	if epoch < l.epochs.latest() && !l.epochs.compared.Load() {
		if err := l.compareEpochs(); err != nil {
			l.slog.Warn("cannot compare the leader epochs with the records", "error", err)
		}
	}
	return l.epochs.endOffset(epoch, l.EndOffset())
}

// StartOfEpoch returns where the first leader epoch at or above epoch begins, or -1. Unlike
// EndOffsetForEpoch, it never reads the disk.
func (l *Log) StartOfEpoch(epoch int32) int64 {
	_, end := l.epochs.endOffset(epoch-1, l.EndOffset())
	return end
}

// AssignEpoch stores where a leader epoch starts, before its first record is appended.
func (l *Log) AssignEpoch(epoch int32, startOffset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	l.epochs.assign(epoch, startOffset)
	l.producers.EnterEpoch(epoch, l.openEpoch())
	return nil
}

// Err returns nil, or an ErrDirOffline with its cause if the log is offline.
func (l *Log) Err() error {
	if err := l.failed.Load(); err != nil {
		return *err
	}
	return nil
}

// usable returns an error if the log may not be changed. mu is held.
func (l *Log) usable() error {
	if err := l.Err(); err != nil {
		return err
	}
	if l.closed {
		return fmt.Errorf("%w: %s", ErrClosed, l.dir)
	}
	return nil
}

// Fail takes the log offline. If only this log has failed and its directory still works,
// logdirs.Dirs.Reopen can open it again.
func (l *Log) Fail(cause error) {
	err := fmt.Errorf("%w: %s: %w", ErrDirOffline, filepath.Dir(l.o.Dir), cause)
	if !logio.IsDiskFailure(cause) || logio.MayConcernOneLog(cause) {
		err = fmt.Errorf("%w: %s: %w", errOutOfService, l.o.Dir, cause)
	}
	if l.failed.CompareAndSwap(nil, &err) {
		l.flush.fail(err)
		if l.o.Failed != nil {
			l.o.Failed(l, cause)
		}
	}
}

// writeFailed handles a write error, and returns the error for the caller:
//   - After a temporary error, the log stays in use. If the disk is full, Options.Full is called.
//   - If the disk is broken, the log goes offline.
//   - Other errors are returned unchanged.
func (l *Log) writeFailed(err error) error {
	if err == nil {
		return nil
	}
	if again := logio.AsRetriable(err); again != nil {
		if logio.IsNoSpace(err) && l.o.Full != nil {
			l.o.Full(l, err)
		}
		return again
	}
	if logio.IsDiskFailure(err) {
		if !logio.MayConcernOneLog(err) {
			l.slog.Error("write failed; the log directory goes offline", "dir", l.dir, "error", err)
		}
		l.Fail(err)
		return l.Err()
	}
	return err
}

// active returns the segment for appends.
func (l *Log) active() *segment {
	list := *l.segments.Load()
	return list[len(list)-1]
}

// setSegments replaces the list of segments.
func (l *Log) setSegments(list []*segment) {
	list = slices.Clip(list)
	l.segments.Store(&list)
	l.totals.Store(nil) // The cached totals would keep removed segments in memory.
}

// addSegment appends a segment without copying the list. mu is held.
//
// A reader may still use an older, longer version of the list. The append cannot overwrite an
// element of that version, because setSegments clips the capacity whenever it shortens the list.
func (l *Log) addSegment(s *segment) {
	list := append(*l.segments.Load(), s)
	l.segments.Store(&list)
}

// floor returns the index of the segment that holds an offset; -1 if the offset is before the first
// segment.
func floor(list []*segment, offset int64) int {
	return sort.Search(len(list), func(i int) bool { return list[i].base > offset }) - 1
}

// afterDeleteDelay runs a removal after file.delete.delay.ms.
func (l *Log) afterDeleteDelay(remove func()) {
	if l.o.Later == nil {
		remove()
		return
	}
	l.o.Later(time.Duration(l.config.Load().FileDeleteDelayMs)*time.Millisecond, remove)
}

// SaveIndexes writes new index entries to their files, so that Kafka's tools see them while the log
// is in use. It also records in logfile.SuccessorsFile which segment follows which.
func (l Maintenance) SaveIndexes() error {
	l.saveSuccessors()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.usable() != nil {
		return nil
	}
	return l.writeFailed(l.active().saveIndexes())
}

// Watchdog returns the watchdog of the log's disk, or nil.
func (l *Log) Watchdog() *vfs.Watchdog { return l.o.Watchdog }

// MovedIn reports whether this log was put into its log directory while the broker was down. It
// returns false if that is unknown, as after a power failure.
func (l *Log) MovedIn() bool { return l.o.MovedIn }
