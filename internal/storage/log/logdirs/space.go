package logdirs

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logio"
)

// When a disk is completely full, the broker cannot write the metadata log, committed offsets and checkpoints, and cannot even
// delete topics to free space. So a part of the disk is reserved for these writes. When less is free, clients' records are
// refused, on leaders and followers, until there is space again.
//
// Clients also cause the writes of groups, which could use up the reserve. So its last part is only for the writes that free space:
// the metadata, the list of remote segments, the ends of transactions, and the small files of the logs. Clients can begin
// transactions without end too, so those get only half of that part.

const (
	// spaceInterval is how often the free space of a directory is checked.
	spaceInterval = 250 * time.Millisecond
	// maxReserve and reserveShare are the default of the reserve: 1 % of the disk, up to 1 GB.
	maxReserve   = 1 << 30
	reserveShare = 100
)

// dirSpace is what is known about the space on a directory's disk.
type dirSpace struct {
	measured     atomic.Pointer[diskSpace] // by the last check
	fullLoggedMs atomic.Int64              // when the full disk was logged last; 0: not since it had space

	noSpace         atomic.Pointer[error] // why clients may not write; see watchSpace
	lastPart        atomic.Bool           // only the last part of the reserve is free
	lastHalf        atomic.Bool           // less than half of that part is free
	writtenSince    atomic.Int64          // bytes written since the last check of the free space
	checkAfterBytes atomic.Int64          // bytes until the next check
	spaceMu         sync.Mutex

	fullSince time.Time   // when noSpace was set; guarded by spaceMu
	staysFull atomic.Bool // see Dirs.Full
	exhausted atomic.Bool // see Dirs.Exhausted
}

type diskSpace struct{ free, total int64 }

// spaceOf returns the free and the total bytes of a directory's disk; -1 if unknown. A disk that may hang is not asked.
func (d *Dirs) spaceOf(dir *logDir) (free, total int64) {
	if last := dir.measured.Load(); last != nil && dir.watchdog != nil {
		return last.free, last.total
	}
	free, total, err := d.fs.FreeBytes(dir.path)
	if err != nil {
		return -1, -1
	}
	return free, total
}

// fullInterval is how often a full disk is logged.
const fullInterval = time.Minute

// mayLogFull lets one message about a full disk through in each fullInterval, whoever notices it first.
func (d *Dirs) mayLogFull(dir *logDir) bool {
	now := d.o.Clock().UnixMilli()
	said := dir.fullLoggedMs.Load()
	return (said == 0 || now-said >= fullInterval.Milliseconds()) && dir.fullLoggedMs.CompareAndSwap(said, now)
}

// logDiskFull reports that a directory's disk has refused a write.
func (d *Dirs) logDiskFull(dir *logDir, cause error) {
	d.refusals.Note(health.DiskFull, dir.path, cause.Error())
	if d.mayLogFull(dir) {
		d.slog.Error("disk full: appends are refused until there is space", "dir", dir.path, "error", cause)
	}
}

// If another program fills the disk completely, the reserve does not help. Then the node deletes the ballast, a file that it
// keeps for this, so that it can start.

// ballastFile is a file in each log directory. Apache Kafka ignores it, because it only looks at directories.
const ballastFile = ".gregor_ballast"

// dropBallast deletes the ballast if a directory has hardly any other space, and reports whether it has done so.
func (d *Dirs) dropBallast(dir *logDir) bool {
	path := filepath.Join(dir.path, ballastFile)
	if d.o.Ballast <= 0 {
		return false
	}
	if free, _, err := d.fs.FreeBytes(dir.path); err != nil || free >= d.o.Ballast/4 || !vfs.Exists(d.fs, path) {
		return false
	}
	err := logio.RemoveFile(d.fs, path)
	if err == nil && d.mayLogFull(dir) {
		d.slog.Error("disk full: the broker's own writes use the reserved space", "dir", dir.path, "bytes", d.o.Ballast)
	}
	return err == nil
}

// keepBallast creates the ballast if it is missing and there is space for it.
func (d *Dirs) keepBallast(dir *logDir, free int64) {
	path := filepath.Join(dir.path, ballastFile)
	if d.o.Ballast <= 0 || free < 2*d.o.Ballast || vfs.Exists(d.fs, path) {
		return
	}
	err := logio.UpdateFile(d.fs, path, func(f vfs.File) error {
		block := make([]byte, 64<<10) // a sparse file would reserve nothing
		for at := int64(0); at < d.o.Ballast; at += int64(len(block)) {
			if _, err := f.WriteAt(block[:min(int64(len(block)), d.o.Ballast-at)], at); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		_ = logio.RemoveFile(d.fs, path)
	}
}

// watchSpace checks whether a directory has less free space than its reserve. It accepts records again when a quarter more than
// the reserve is free, so that the state does not change with every deleted segment.
func (d *Dirs) watchSpace(dir *logDir) {
	if dir.offline() != nil {
		return
	}
	free, total, err := d.fs.FreeBytes(dir.path)
	if err != nil {
		return // a write will report it
	}
	dir.measured.Store(&diskSpace{free, total})
	reserve := int64(-1)
	if d.o.Reserve != nil {
		reserve = d.o.Reserve()
	}
	if reserve < 0 {
		reserve = min(total/reserveShare, maxReserve)
	}
	free = d.evictTrash(dir, free, dir.wantedBytes(reserve, total))
	dir.writtenSince.Store(0)
	lastPart := min(reserve/8, lastPartBytes)
	madeRoom := d.dropBallast(dir)
	dir.lastPart.Store(free < lastPart && !madeRoom)
	dir.lastHalf.Store(free < lastPart/2 && !madeRoom)
	dir.checkAfterBytes.Store(min(reserve/8, max(free, lastPart)/4))
	was := dir.noSpace.Load()
	switch {
	case free < reserve:
		err := fmt.Errorf("%w: %s of %d MB has %d MB left, of which the last %d MB are kept for the broker itself (log.dirs.reserved.bytes); free some, or lower retention",
			log.ErrNoSpace, dir.path, total>>20, free>>20, reserve>>20)
		dir.noSpace.Store(&err)
		if was == nil && d.mayLogFull(dir) {
			d.slog.Error("log directory nearly full: records are refused; reads and retention continue", "dir", dir.path, "free", free, "reserved", reserve)
		}
	case was != nil && free >= reserve+reserve/4:
		dir.noSpace.Store(nil)
		dir.fullLoggedMs.Store(0)
		d.refusals.Clear(health.DiskFull, dir.path)
		d.slog.Info("log directory has space again: records are accepted", "dir", dir.path, "free", free, "reserved", reserve)
	default:
		d.keepBallast(dir, free-reserve)
	}
	if was == nil {
		dir.fullSince = d.o.Clock()
	}
	dir.staysFull.Store(dir.noSpace.Load() != nil && d.o.HangTimeout > 0 && d.o.Clock().Sub(dir.fullSince) >= d.o.HangTimeout)
	dir.exhausted.Store(dir.staysFull.Load() && (dir.exhausted.Load() || free < lastPart))
}

// lastPartBytes is the most that is kept for the writes that free space.
const lastPartBytes = 1 << 20

// Full lists the ids of the directories that have refused records for lack of space for DirsOptions.HangTimeout. It touches no disk.
func (d *Dirs) Full() [][16]byte {
	return d.idsWhere(func(dir *logDir) bool { return dir.staysFull.Load() })
}

// Exhausted lists those of Full that have used up their reserve too. They stay in the list until they take records again.
func (d *Dirs) Exhausted() [][16]byte {
	return d.idsWhere(func(dir *logDir) bool { return dir.exhausted.Load() })
}

// spaceCheck returns the Options.Room of a log. That checks the disk again after enough bytes were written.
func (d *Dirs) spaceCheck(dir *logDir, topic string) func(bytes int, origin log.Origin) error {
	if strings.HasPrefix(topic, ident.MetadataTopic) || logreport.FreesSpace(topic) {
		return nil
	}
	usesReserve := logreport.UsesReserve(topic)
	usedUp := &dir.lastPart
	if topic == ident.TransactionsTopic {
		usedUp = &dir.lastHalf
	}
	return func(bytes int, origin log.Origin) error {
		if after := dir.checkAfterBytes.Load(); dir.writtenSince.Add(int64(bytes)) > after && after > 0 {
			dir.spaceMu.Lock()
			if dir.writtenSince.Load() > after {
				d.watchSpace(dir)
			}
			dir.spaceMu.Unlock()
		}
		if usesReserve && !usedUp.Load() || !usesReserve && origin == log.Coordinator {
			return nil
		}
		return dir.whyFull()
	}
}

func (dir *logDir) whyFull() error {
	if err := dir.noSpace.Load(); err != nil {
		return *err
	}
	return nil
}

// fullRetentionInterval is how often the retention is checked on a full disk, where producers wait for it.
const fullRetentionInterval = 5 * time.Second

func (b *background) retentionIfFull(dir *logDir) {
	if dir.whyFull() == nil {
		return
	}
	b.eachLog(dir, func(l *log.Log) {
		_, _ = l.Maintenance().DeleteInSteps(b.ctx) // the regular check reports a failure
	})
}
