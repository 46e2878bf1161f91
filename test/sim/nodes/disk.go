package nodes

import (
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// processDisk is the disk of a machine as one process sees it. It rejects all calls once the
// process has ended, because the goroutines of a killed process keep running until they notice.
type processDisk struct {
	*vfstest.Mem
	process    *process
	unreadable string // a directory in which everything fails; "": none

	open      atomic.Int64 // the number of open files
	openLimit atomic.Int64 // like ulimit -n, but sockets do not count; 0: none
	// changesToEnd schedules a crash. Each call that modifies the disk decrements it, and the call
	// that brings it to 0 kills the process instead of running.
	changesToEnd atomic.Int64
}

// access simulates the latency of a read-only call, and returns an error if the path cannot be
// used.
func (d *processDisk) access(op, name string) error {
	d.wait(allCalls, name)
	return d.usable(op, name)
}

func (d *processDisk) usable(op, name string) error {
	if d.process.ended.Load() || d.unreadable != "" && isBelow(name, d.unreadable) {
		return &fs.PathError{Op: op, Path: name, Err: syscall.EIO}
	}
	return nil
}

// change simulates the latency and the errors of a call that modifies the disk. It also kills the
// process if a crash was scheduled for this call.
func (d *processDisk) change(op, name string) error {
	if op == "sync" {
		d.wait(syncs, name)
		d.process.world.syncMeter.sync(d.process.killed)
	} else {
		d.wait(changes, name)
	}
	if d.changesToEnd.Add(-1) == 0 {
		d.process.log("is killed before it can %s %s", op, name)
		d.process.end(false)
	}
	if (op == "open" || op == "mkdir") && d.isFull(name) && !exists(d.Mem, name) {
		return noSpace(op, name)
	}
	return d.usable(op, name)
}

// descriptors returns EMFILE if the process has fewer free file descriptors than needed.
func (d *processDisk) descriptors(name string, needed int64) error {
	if limit := d.openLimit.Load(); limit > 0 && d.open.Load()+needed > limit {
		return &fs.PathError{Op: "open", Path: name, Err: syscall.EMFILE}
	}
	return nil
}

func (d *processDisk) openFile(name string, check func(op, name string) error, open func(string) (vfs.File, error)) (vfs.File, error) {
	if err := check("open", name); err != nil {
		return nil, err
	}
	if err := d.descriptors(name, 1); err != nil {
		return nil, err
	}
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	d.open.Add(1)
	return &processFile{File: f, disk: d}, nil
}

func (d *processDisk) Open(name string) (vfs.File, error) {
	return d.openFile(name, d.access, d.Mem.Open)
}

func (d *processDisk) Reopen(name string) (vfs.File, error) {
	return d.openFile(name, d.access, d.Mem.Reopen)
}

func (d *processDisk) OpenWrite(name string) (vfs.File, error) {
	return d.openFile(name, d.change, d.Mem.OpenWrite)
}

func (d *processDisk) Create(name string) (vfs.File, error) {
	return d.openFile(name, d.change, d.Mem.Create)
}

func (d *processDisk) Remove(name string) error {
	if err := d.change("remove", name); err != nil {
		return err
	}
	return d.Mem.Remove(name)
}

func (d *processDisk) RemoveAll(name string) error {
	if err := d.change("remove", name); err != nil {
		return err
	}
	if info, err := d.Mem.Stat(name); err == nil && info.IsDir() {
		if entries, _ := d.Mem.ReadDir(name); len(entries) > 0 {
			if err := d.descriptors(name, 2); err != nil { // os.RemoveAll opens the directory and its parent
				return err
			}
		}
	}
	return d.Mem.RemoveAll(name)
}

func (d *processDisk) Rename(oldName, newName string) error {
	if err := d.change("rename", oldName); err != nil {
		return err
	}
	if err := d.Mem.Rename(oldName, newName); err != nil {
		return err
	}
	if o := d.process.world.overlaps; o != nil {
		o.noteRename(d.process, newName)
	}
	if filepath.Base(newName) == quorumStateFile {
		d.process.world.checkQuorumState(d.process, readFile(d.Mem, newName))
	}
	return nil
}

func (d *processDisk) MkdirAll(name string) error {
	if err := d.change("mkdir", name); err != nil {
		return err
	}
	return d.Mem.MkdirAll(name)
}

func (d *processDisk) ReadDir(name string) ([]fs.DirEntry, error) {
	if err := d.access("open", name); err != nil {
		return nil, err
	}
	if err := d.descriptors(name, 1); err != nil {
		return nil, err
	}
	return d.Mem.ReadDir(name)
}

func (d *processDisk) Stat(name string) (fs.FileInfo, error) {
	if err := d.access("stat", name); err != nil {
		return nil, err
	}
	return d.Mem.Stat(name)
}

func (d *processDisk) SyncDir(name string) error {
	if err := d.change("sync", name); err != nil {
		return err
	}
	if err := d.descriptors(name, 1); err != nil {
		return err
	}
	return d.Mem.SyncDir(name)
}

func (d *processDisk) Lock(name string) (vfs.Lock, error) {
	if err := d.change("lock", name); err != nil {
		return nil, err
	}
	lock, err := d.Mem.Lock(name)
	if err != nil {
		return nil, err
	}
	return processLock{lock, d, name}, nil
}

func (d *processDisk) OpenDisk(name string) (vfs.Disk, error) {
	if err := d.access("open", name); err != nil {
		return nil, err
	}
	whole, err := d.Mem.OpenDisk(name)
	if err != nil {
		return nil, err
	}
	return wholeDisk{whole, d, name}, nil
}

func (d *processDisk) FreeBytes(name string) (free, total int64, err error) {
	d.wait(allCalls, name)
	free, total, err = d.Mem.FreeBytes(name)
	if d.isFull(name) {
		free = 0
	}
	return free, total, err
}

type processFile struct {
	vfs.File
	disk *processDisk
}

func (f *processFile) ReadAt(b []byte, offset int64) (int, error) {
	f.disk.wait(allCalls, f.Name())
	return f.File.ReadAt(b, offset)
}

func (f *processFile) WriteAt(b []byte, offset int64) (int, error) {
	if err := f.disk.change("write", f.Name()); err != nil {
		return 0, err
	}
	if f.disk.isFull(f.Name()) {
		// On a full disk, a write can still use the free bytes in the file's last block.
		const block = 512
		size, _ := f.Size()
		if fits := (size+block-1)/block*block - offset; fits < int64(len(b)) {
			n, _ := f.File.WriteAt(b[:max(fits, 0)], offset)
			return n, noSpace("write", f.Name())
		}
	}
	return f.File.WriteAt(b, offset)
}

func (f *processFile) Truncate(size int64) error {
	if err := f.disk.change("truncate", f.Name()); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f *processFile) Sync() error {
	if err := f.disk.change("sync", f.Name()); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *processFile) Close() error {
	if err := f.File.Close(); err != nil {
		return err
	}
	f.disk.open.Add(-1)
	return nil
}

type processLock struct {
	vfs.Lock
	disk *processDisk
	name string
}

func (l processLock) NoteBoot(id string) error {
	if err := l.disk.change("write", l.name); err != nil {
		return err
	}
	return l.Lock.NoteBoot(id)
}

type wholeDisk struct {
	vfs.Disk
	disk *processDisk
	name string
}

func (w wholeDisk) Sync() error {
	if err := w.disk.change("sync", w.name); err != nil {
		return err
	}
	return w.Disk.Sync()
}
