package log

import (
	"math"
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// epochs is the list of a log's leader epochs (KIP-101), which is stored in
// leader-epoch-checkpoint. Log.mu guards changes; readers need no lock.
//
// A new epoch is added in memory only, so an election causes no disk write. This is safe because a
// flush saves the file before it advances the recovery point, and recovery reads the epochs of all
// later batches. A truncation updates the file immediately if the file lists a removed epoch.
type epochs struct {
	fs   vfs.FS
	path string
	list atomic.Pointer[[]logfile.EpochStart] // The slice is replaced, and never modified.

	compared atomic.Bool // compared is true once compareEpochs has checked the list against the batches.
	// savedStart is the start offset of the file's first entry, or MaxInt64 if the file has none.
	savedStart atomic.Int64
	// overdue is true if the last trySaveEpochs failed, so that the write must be retried. It is
	// changed only under the writing mutex.
	overdue atomic.Bool

	// This mutex guards epochs.saved and the checkpoint file. It is locked after Log.mu.
	writing sync.Mutex
	saved   []logfile.EpochStart // the entries in the file
}

func newEpochs(fsys vfs.FS, dir string) *epochs {
	c := &epochs{fs: fsys, path: filepath.Join(dir, logfile.EpochCheckpointFile)}
	c.publish(nil)
	c.setSaved(nil)
	return c
}

func loadEpochs(fsys vfs.FS, dir string) (*epochs, error) {
	c := newEpochs(fsys, dir)
	b, err := logio.ReadFile(fsys, c.path)
	if err != nil && !logio.IsNotExist(err) {
		return nil, err
	}
	list, err := logfile.DecodeEpochCheckpoint(c.path, b)
	if err != nil {
		return nil, err
	}
	c.publish(list)
	c.setSaved(list)
	return c, nil
}

func (c *epochs) setSaved(list []logfile.EpochStart) {
	c.saved = list
	start := int64(math.MaxInt64)
	if len(list) > 0 {
		start = list[0].Start
	}
	c.savedStart.Store(start)
}

func (c *epochs) entries() []logfile.EpochStart { return *c.list.Load() }

// store writes list to the file, and then publishes it in memory.
func (c *epochs) store(list []logfile.EpochStart) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.write(list); err != nil {
		return err
	}
	c.publish(list)
	return nil
}

// save writes the leader epochs to leader-epoch-checkpoint, unless the file is up to date.
func (c *epochs) save() error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.write(c.entries())
}

// write stores list in leader-epoch-checkpoint, unless the file already has these entries. The
// caller holds c.writing.
func (c *epochs) write(list []logfile.EpochStart) error {
	if slices.Equal(list, c.saved) {
		return nil
	}
	if err := c.writeFile(logfile.EncodeEpochCheckpoint(list)); err != nil {
		return err
	}
	c.setSaved(list)
	return nil
}

// writeFile writes leader-epoch-checkpoint, normally by renaming a temporary file. It writes in
// place if all of these hold:
//   - The old file has no entries, so an empty file after a kill loses nothing.
//   - The content fits into one sector, so a kill cannot leave just a part of it.
//   - Fsyncs are being deferred, so a rename would not protect against a power failure anyway.
func (c *epochs) writeFile(content []byte) error {
	if len(c.saved) > 0 || len(content) > sectorBytes || !logio.SyncsLater(c.fs) {
		return vfs.ReplaceFile(c.fs, c.path, content, vfs.Synced)
	}
	return vfs.WriteFile(c.fs, c.path, content, vfs.Synced)
}

// needsSave reports whether leader-epoch-checkpoint is out of date. It compares only the epochs
// that start below the given end offset. An epoch that starts at the log end has no records, and
// would be ignored when the log is opened.
func (c *epochs) needsSave(end int64) bool {
	c.writing.Lock()
	defer c.writing.Unlock()
	return !slices.Equal(before(c.entries(), end), before(c.saved, end))
}

// before returns the entries that start before an offset.
func before(list []logfile.EpochStart, offset int64) []logfile.EpochStart {
	i := sort.Search(len(list), func(i int) bool { return list[i].Start >= offset })
	return list[:i:i]
}

// publish replaces the list in memory.
func (c *epochs) publish(list []logfile.EpochStart) { c.list.Store(&list) }

// latest returns the last epoch, or -1.
func (c *epochs) latest() int32 {
	list := c.entries()
	if len(list) == 0 {
		return -1
	}
	return list[len(list)-1].Epoch
}

// withEpoch returns list extended by an epoch that begins at start, without modifying list. It
// drops the entries that contradict this: newer epochs, and entries that begin at or after start.
func withEpoch(list []logfile.EpochStart, epoch int32, start int64) []logfile.EpochStart {
	if epoch < 0 {
		return list
	}
	n := len(list)
	if n > 0 && list[n-1].Epoch == epoch && list[n-1].Start <= start {
		return list
	}
	keep := slices.Clone(list)
	for n > 0 && (keep[n-1].Epoch >= epoch || keep[n-1].Start >= start) {
		n--
	}
	return append(keep[:n], logfile.EpochStart{Epoch: epoch, Start: start})
}

// assign records, in memory only, that a leader epoch begins at the given offset. It does nothing
// if that epoch is already the latest, and begins at or before that offset.
func (c *epochs) assign(epoch int32, start int64) {
	if list := c.entries(); len(list) == 0 || list[len(list)-1].Epoch != epoch || list[len(list)-1].Start > start {
		c.publish(withEpoch(list, epoch, start))
	}
}

// found records the leader epoch of a batch that log recovery has read.
//
// If leader-epoch-checkpoint lists another epoch for that offset, the batch wins. The file can be
// stale, because fetching updates the epochs only in memory:
//   - The replica led in epoch 5 without writing records, and later fetched batches of epoch 4.
//   - A crash interrupted a truncation before the file was updated, so the file still lists the
//     epochs of the removed records. The replica then fetched other records for these offsets.
func (c *epochs) found(epoch int32, offset int64) {
	if epoch < 0 {
		return
	}
	known := c.forOffset(offset)
	if known > epoch {
		list := c.entries()
		i := sort.Search(len(list), func(i int) bool { return list[i].Epoch > epoch })
		c.publish(list[:i:i])
	}
	if epoch > c.latest() || known >= 0 && known < epoch {
		c.assign(epoch, offset)
	}
}

// truncateFromEnd removes the epochs that start at or after the log's new end. It leaves the file
// alone if the file merely lacks the latest of the remaining epochs, as it does after each
// election.
func (c *epochs) truncateFromEnd(end int64) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	list := before(c.entries(), end)
	if len(c.saved) > len(list) || !slices.Equal(c.saved, list[:len(c.saved)]) {
		if err := c.write(list); err != nil {
			return err
		}
	}
	c.publish(list)
	return nil
}

// forgetFromEnd is like truncateFromEnd, but does not write the file. Open uses it to drop final
// epochs without records. It reports whether there were any.
func (c *epochs) forgetFromEnd(end int64) bool {
	list := c.entries()
	kept := before(list, end)
	c.publish(kept)
	return len(kept) < len(list)
}

// truncateFromStart removes the epochs that end at or before the new log start offset, and makes
// the first remaining epoch begin there. It changes only memory, so it does not block appends on
// disk I/O, and works on a full disk. If the file is not saved later, Open removes the same entries
// again.
func (c *epochs) truncateFromStart(start int64) { c.publish(epochsFrom(c.entries(), start)) }

// epochsFrom returns the entries for the records from an offset on.
func epochsFrom(list []logfile.EpochStart, start int64) []logfile.EpochStart {
	i := sort.Search(len(list), func(i int) bool { return list[i].Start > start })
	if i == 0 || i == 1 && list[0].Start == start {
		return list
	}
	keep := slices.Clone(list[i-1:])
	keep[0].Start = start
	return keep
}

// forOffset returns the epoch of an offset; -1 if it is before the first epoch.
func (c *epochs) forOffset(offset int64) int32 { return epochAt(c.entries(), offset) }

// epochAt returns the epoch that contains offset, or -1 if offset precedes the first entry.
func epochAt(list []logfile.EpochStart, offset int64) int32 {
	i := sort.Search(len(list), func(i int) bool { return list[i].Start > offset })
	if i == 0 {
		return -1
	}
	return list[i-1].Epoch
}

// endOffset answers OffsetForLeaderEpoch. The result depends on the requested epoch:
//   - Newer than all known epochs: -1 and -1.
//   - The latest known epoch: that epoch and logEnd.
//   - Older than all known epochs: the requested epoch, and the start of the first known epoch.
//   - Otherwise: the highest known epoch that is not above it, and the offset where that one ends.
func (c *epochs) endOffset(epoch int32, logEnd int64) (int32, int64) {
	list := c.entries()
	n := len(list)
	switch {
	case epoch < 0 || n == 0 || epoch > list[n-1].Epoch:
		return -1, -1
	case epoch == list[n-1].Epoch:
		return epoch, logEnd
	}
	i := sort.Search(n, func(i int) bool { return list[i].Epoch > epoch })
	if i == 0 {
		return epoch, list[0].Start
	}
	return list[i-1].Epoch, list[i].Start
}

// trySaveEpochs writes leader-epoch-checkpoint. If that fails with a retriable error, it returns
// nil, and saveOverdueEpochs repeats the write later.
func (l *Log) trySaveEpochs() error {
	c := l.epochs
	c.writing.Lock()
	defer c.writing.Unlock()
	err := c.write(c.entries())
	overdue := err != nil
	if overdue && !logio.Retriable(err) {
		return err
	}
	switch {
	case c.overdue.Swap(overdue) == overdue, l.o.EpochsOverdue == nil:
	case overdue:
		l.o.EpochsOverdue(1)
	default:
		l.o.EpochsOverdue(-1)
	}
	return nil
}

// saveOverdueEpochs retries a write of the leader epochs that trySaveEpochs has postponed. It runs
// after each retention check. Log.structure is held.
func (l *Log) saveOverdueEpochs() error {
	if !l.epochs.overdue.Load() || l.checkUsable() != nil {
		return nil
	}
	return l.writeFailed(l.trySaveEpochs())
}
