package log

import (
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// epochs is the list of a log's leader epochs (KIP-101), which is stored in leader-epoch-checkpoint. The log's mutex guards
// changes; readers need no lock.
//
// A new epoch is stored in memory only, so an election writes nothing to the disk. The file gets the entry before the recovery
// point passes a record of the epoch: records after that point are read after a crash, and contain their epochs. A truncation
// removes entries from the file at once.
type epochs struct {
	fs   vfs.FS
	path string
	list atomic.Pointer[[]logfile.EpochStart] // never changed in place

	compared atomic.Bool // the entries match the records, see compareEpochs
	followed atomic.Bool // the file may lack the start that FollowStart has set
	overdue  atomic.Bool // trySaveEpochs has failed; changed with writing held

	writing sync.Mutex           // guards what follows, and the file; taken after the log's mutex
	saved   []logfile.EpochStart // the entries in the file
}

func newEpochs(fsys vfs.FS, dir string) *epochs {
	c := &epochs{fs: fsys, path: filepath.Join(dir, logfile.EpochCheckpointFile)}
	c.list.Store(&c.saved)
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
	c.list.Store(&list)
	c.saved = list
	return c, nil
}

func (c *epochs) entries() []logfile.EpochStart { return *c.list.Load() }

// store replaces the list, first in the file.
func (c *epochs) store(list []logfile.EpochStart) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.write(list); err != nil {
		return err
	}
	c.publish(list)
	return nil
}

// save updates the file.
func (c *epochs) save() error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.write(c.entries())
}

// write replaces the file if the list differs. writing is held.
func (c *epochs) write(list []logfile.EpochStart) error {
	if slices.Equal(list, c.saved) {
		return nil
	}
	if err := c.writeFile(logfile.EncodeEpochCheckpoint(list)); err != nil {
		return err
	}
	c.saved = list
	return nil
}

// writeFile needs no temporary file while syncs are delayed and there are no entries to lose. A rename without a sync does not help
// in a power failure, and a kill leaves the file whole or empty, which means no entries.
func (c *epochs) writeFile(content []byte) error {
	if len(c.saved) > 0 || len(content) > sectorBytes || !logio.SyncsLater(c.fs) {
		return vfs.ReplaceFile(c.fs, c.path, content, vfs.Synced)
	}
	return vfs.WriteFile(c.fs, c.path, content, vfs.Synced)
}

// needsSave reports whether the file lacks an entry for records below the log's end. An entry at the end itself, of an epoch
// without records, is ignored when the file is read.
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

// withEpoch returns the list with an epoch that starts at an offset. It removes entries that contradict this: later epochs, and
// entries that start at or after the offset.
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

// assign stores that the record at an offset has an epoch.
func (c *epochs) assign(epoch int32, start int64) {
	if list := c.entries(); len(list) == 0 || list[len(list)-1].Epoch != epoch || list[len(list)-1].Start > start {
		c.publish(withEpoch(list, epoch, start))
	}
}

// found stores the epoch of a batch that the recovery has read. The file may contradict it: it can still have entries of epochs
// without records, which were removed from memory only, while another leader continued in an older epoch.
func (c *epochs) found(epoch int32, offset int64) {
	if epoch < 0 {
		return
	}
	if c.forOffset(offset) > epoch {
		list := c.entries()
		i := sort.Search(len(list), func(i int) bool { return list[i].Epoch > epoch })
		c.publish(list[:i:i])
	}
	if epoch > c.latest() {
		c.assign(epoch, offset)
	}
}

// truncateFromEnd removes the epochs that start at or after the log's new end.
func (c *epochs) truncateFromEnd(end int64) error {
	return c.store(before(c.entries(), end))
}

// forgetFromEnd is truncateFromEnd in memory only. It is used when a log is opened, because an epoch without records may have
// left an entry at the log's end. The next start removes the same entries again if the file was not written meanwhile.
func (c *epochs) forgetFromEnd(end int64) {
	if list := c.entries(); len(list) > 0 && list[len(list)-1].Start >= end {
		c.publish(before(list, end))
	}
}

// truncateFromStart removes the epochs that end at or before the log's new start. The epoch that contains the start now begins
// there. It changes memory only: the next write updates the file, and extra entries are removed again when the file is read. So
// retention does not wait for the disk while appends wait for it, and it works on a full disk.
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

// epochAt is forOffset for a list.
func epochAt(list []logfile.EpochStart, offset int64) int32 {
	i := sort.Search(len(list), func(i int) bool { return list[i].Start > offset })
	if i == 0 {
		return -1
	}
	return list[i-1].Epoch
}

// endOffset answers OffsetForLeaderEpoch. It returns the largest epoch that is not above the given one, and where the next
// epoch starts; for the latest epoch that is the end of the log. For an epoch before the first it returns that epoch and the
// first start, for one after the latest -1, -1.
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

// trySaveEpochs stores the leader epochs. After a retriable error it returns nil, and leaves them to saveOverdueEpochs.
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

// saveOverdueEpochs ends each check of the retention. structure is held.
func (l *Log) saveOverdueEpochs() error {
	if !l.epochs.overdue.Load() || l.checkUsable() != nil {
		return nil
	}
	return l.writeFailed(l.trySaveEpochs())
}
