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

// On a completely full disk, the broker cannot write the metadata log, committed offsets or
// checkpoints. It cannot even delete topics to free space. So part of each disk is kept as a
// reserve, and writes are refused in stages as the disk fills:
//
//  1. When only the reserve is left, leaders and followers refuse clients' records.
//  2. When only the "last part" of the reserve is left (lastPartBytes), the group coordinators may
//     no longer write. Otherwise their clients could use up the reserve.
//  3. When half of the last part is left, the transaction coordinator may no longer write, because
//     clients can begin any number of transactions.
//
// The rest is kept for the writes that help to free space: the metadata, the list of remote
// segments, transaction markers, and the small files of the logs.

const (
	// spaceInterval is how often the free space of a directory is checked.
	spaceInterval = 250 * time.Millisecond
	// By default, 1/reserveShare of each disk (1%) is kept free, but at most maxReserve bytes.
	maxReserve   = 1 << 30
	reserveShare = 100
)

// dirSpace tracks the free space on a directory's disk.
type dirSpace struct {
	measured     atomic.Pointer[diskSpace] // measured is the result of the last check.
	fullLoggedMs atomic.Int64              // fullLoggedMs is when a full disk was last logged; 0 once it has space.

	noSpace atomic.Pointer[error] // noSpace is the error for clients' appends, or nil if there is space.
	// hasRefused is true if a write has failed for lack of space since retentionIfFull last ran. A
	// write that is larger than the reserve can fail before noSpace is set.
	hasRefused atomic.Bool
	// lastPart is true if the disk is so full that it only accepts writes that help to free space,
	// such as metadata records; see lastPartBytes.
	lastPart atomic.Bool
	// The last free bytes of a disk (lastPartBytes) are reserved for writes that help to free
	// space. lastHalf is true if more than half of these bytes are used up.
	lastHalf        atomic.Bool
	writtenSince    atomic.Int64 // bytes written since the last check of the free space
	checkAfterBytes atomic.Int64 // checkAfterBytes is the value of writtenSince that triggers a check.
	spaceMu         sync.Mutex

	fullSince time.Time // when noSpace was set; guarded by spaceMu
	// staysFull is true once the disk has been too full for clients' records for
	// Options.HangTimeout.
	staysFull atomic.Bool
	// exhausted is true if the disk has been full for Options.HangTimeout, and even the space
	// reserved for internal writes is used up.
	exhausted atomic.Bool
}

type diskSpace struct{ free, total int64 }

// spaceOf returns the free and total bytes of a directory's disk, or -1 if unknown. If the
// directory has a watchdog, it returns the last measurement, so that a hung disk does not block the
// caller.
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

// mayLogFull reports whether the caller may log that the disk is full. It returns true at most once
// per fullInterval.
func (d *Dirs) mayLogFull(dir *logDir) bool {
	now := d.o.Clock().UnixMilli()
	said := dir.fullLoggedMs.Load()
	return (said == 0 || now-said >= fullInterval.Milliseconds()) && dir.fullLoggedMs.CompareAndSwap(said, now)
}

// logDiskFull records a health problem when a write fails because the disk is full. It also logs an
// error, at most once per fullInterval.
func (d *Dirs) logDiskFull(dir *logDir, cause error) {
	d.refusals.Note(health.DiskFull, dir.path, cause.Error())
	dir.hasRefused.Store(true)
	if d.mayLogFull(dir) {
		d.slog.Error("disk full: appends are refused until there is space", "dir", dir.path, "error", cause)
	}
}

// Refusing appends before the disk is full does not help if another program fills the disk. For
// that case each log directory contains a ballast file, which only occupies space. The node deletes
// it to gain enough space to start.

// ballastFile is the name of the file that holds space for emergencies. Apache Kafka ignores it.
const ballastFile = ".gregor_ballast"

// dropBallast frees emergency space by deleting ballastFile if the disk is almost full. It reports
// whether it deleted the file.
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

// keepBallast reserves emergency space by creating ballastFile, if the file is missing and the disk
// has room for it.
func (d *Dirs) keepBallast(dir *logDir, free int64) {
	path := filepath.Join(dir.path, ballastFile)
	if d.o.Ballast <= 0 || free < 2*d.o.Ballast || vfs.Exists(d.fs, path) {
		return
	}
	err := logio.UpdateFile(d.fs, path, func(f vfs.File) error {
		// Write actual zeros, because a sparse file would reserve no space.
		block := make([]byte, 64<<10)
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

// watchSpace measures a directory's free space. The directory refuses clients' records once only
// the space reserved for internal writes is left. It accepts them again when 1.25 times that amount
// is free, so that the state does not flip with every deleted segment.
func (d *Dirs) watchSpace(dir *logDir) {
	if dir.offline() != nil {
		return
	}
	free, total, err := d.fs.FreeBytes(dir.path)
	if err != nil {
		return // If the disk has failed, the next write detects that.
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
		err := fmt.Errorf(
			"%w: %s of %d MB has %d MB left, of which the last %d MB are kept for the broker itself (log.dirs.reserved.bytes); free some, or lower retention",
			log.ErrNoSpace, dir.path, total>>20, free>>20, reserve>>20)
		dir.noSpace.Store(&err)
		if was == nil && d.mayLogFull(dir) {
			d.slog.Error("log directory nearly full: records are refused; reads and retention continue",
				"dir", dir.path, "free", free, "reserved", reserve)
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

// lastPartBytes is the maximum size of a disk's final reserve. Only writes that help to free space
// may use that reserve, such as metadata records and transaction markers.
const lastPartBytes = 1 << 20

// Full returns the ids of the directories that have been refusing records for lack of space for at
// least Options.HangTimeout. It does no I/O.
func (d *Dirs) Full() [][16]byte {
	return d.idsWhere(func(dir *logDir) bool { return dir.staysFull.Load() })
}

// Exhausted is like Full, but returns only the directories that have used up even the disk space
// reserved for the broker's internal writes. A directory stays in the list until it accepts
// clients' records again.
func (d *Dirs) Exhausted() [][16]byte {
	return d.idsWhere(func(dir *logDir) bool { return dir.exhausted.Load() })
}

// spaceCheck returns the callback for log.Options.Room, which refuses an append if the disk is too
// full. The callback also measures the free space again after every dir.checkAfterBytes written.
// spaceCheck returns nil for a topic that may be written even on a full disk.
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

// fullRetentionInterval is how often retention runs while the disk is full and producers are
// waiting for space.
const fullRetentionInterval = 5 * time.Second

func (b *background) retentionIfFull(dir *logDir) {
	hasRefused := dir.hasRefused.Swap(false)
	if !hasRefused && dir.whyFull() == nil {
		return
	}
	b.eachLog(dir, func(l *log.Log) {
		// Ignore errors, because the periodic retention check reports them.
		_, _ = l.DeleteOldSegments(b.ctx)
	})
}
