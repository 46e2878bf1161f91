package sim

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// disk is a simulated file system. It can crash its node during any operation that writes.
type disk struct {
	mem   *vfstest.Mem
	fuse  int // the number of changes until the node crashes; 0 means never
	dead  bool
	kill  bool // only the process crashes, so unsynced writes survive
	quiet bool // set while the test inspects the disk; prevents crashes
	count int  // the number of changes so far

	fuseDir string // if set, only changes in this directory count down to the crash
	diedAt  string // the file that was being changed when the node crashed
}

// died is the panic value that unwinds a node's stack when a simulated crash interrupts a disk
// write.
type died struct{ d *disk }

// newDisk returns a disk that contains only the directories that an operator would have created.
func newDisk(now func() time.Time) *disk {
	mem := vfstest.NewMem(now)
	for _, dir := range []string{dataDir, metaDir} {
		if err := errors.Join(mem.MkdirAll(dir), mem.SyncDir("/")); err != nil {
			panic(err)
		}
	}
	return &disk{mem: mem}
}

// after returns the disk as the node finds it when it restarts after a crash. If the power argument
// is true, the machine lost power, so unsynced writes may be lost.
func (d *disk) after(power bool, rnd *rand.Rand) *disk {
	mem := d.mem
	switch {
	case power && strings.HasPrefix(d.diedAt, metaDir):
		// The metadata log relies on atomic sector writes to distinguish a torn write from damage.
		// Crash tears sectors, which real disks do not, so use CrashSectors.
		mem = mem.CrashSectors(rnd)
	case power:
		mem = mem.Crash(rnd)
	default:
		mem.Kill()
	}
	d.dead = true
	return &disk{mem: mem, count: d.count}
}

// change is called before every change of a file or a directory.
func (d *disk) change(name string) error {
	d.count++
	if d.dead {
		return fs.ErrClosed
	}
	if d.fuse > 0 && !d.quiet && strings.HasPrefix(name, d.fuseDir) {
		d.fuse--
		if d.fuse == 0 {
			d.dead = true
			d.diedAt = name
			panic(died{d})
		}
	}
	return nil
}

type simFile struct {
	vfs.File
	d    *disk
	name string
}

func (f simFile) WriteAt(p []byte, off int64) (int, error) {
	if err := f.d.change(f.name); err != nil {
		return 0, err
	}
	return f.File.WriteAt(p, off)
}

func (f simFile) Truncate(size int64) error {
	if err := f.d.change(f.name); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f simFile) Sync() error {
	if err := f.d.change(f.name); err != nil {
		return err
	}
	return f.File.Sync()
}

func (d *disk) wrap(name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	return simFile{f, d, name}, nil
}

func (d *disk) Open(name string) (vfs.File, error) { return d.wrap(name, d.mem.Open) }

func (d *disk) OpenWrite(name string) (vfs.File, error) {
	if err := d.change(name); err != nil {
		return nil, err
	}
	return d.wrap(name, d.mem.OpenWrite)
}

func (d *disk) Reopen(name string) (vfs.File, error) { return d.wrap(name, d.mem.Reopen) }

func (d *disk) Create(name string) (vfs.File, error) {
	if err := d.change(name); err != nil {
		return nil, err
	}
	return d.wrap(name, d.mem.Create)
}

func (d *disk) Remove(name string) error {
	if err := d.change(name); err != nil {
		return err
	}
	return d.mem.Remove(name)
}

func (d *disk) RemoveAll(name string) error {
	if err := d.change(name); err != nil {
		return err
	}
	return d.mem.RemoveAll(name)
}

func (d *disk) Rename(oldName, newName string) error {
	if err := d.change(newName); err != nil {
		return err
	}
	return d.mem.Rename(oldName, newName)
}

func (d *disk) MkdirAll(name string) error {
	if err := d.change(name); err != nil {
		return err
	}
	return d.mem.MkdirAll(name)
}

func (d *disk) SyncDir(name string) error {
	if err := d.change(name); err != nil {
		return err
	}
	return d.mem.SyncDir(name)
}

func (d *disk) ReadDir(name string) ([]fs.DirEntry, error) { return d.mem.ReadDir(name) }
func (d *disk) Stat(name string) (fs.FileInfo, error)      { return d.mem.Stat(name) }
func (d *disk) Lock(name string) (vfs.Lock, error)         { return d.mem.Lock(name) }
func (d *disk) BootID() string                             { return d.mem.BootID() }
func (d *disk) FreeBytes(name string) (free, total int64, err error) {
	return d.mem.FreeBytes(name)
}
