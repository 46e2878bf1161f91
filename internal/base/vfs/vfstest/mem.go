package vfstest

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"gregor/internal/base/vfs"
)

// Mem is an in-memory file system that tracks which data is durable: the content of each file at
// its last Sync, and the entries of each directory at its last SyncDir. Crash returns that state as
// a new Mem.
type Mem struct {
	mu    sync.Mutex
	root  *memNode
	now   func() time.Time
	files map[*memFile]bool // the files that the process has open
	locks map[*memNode]*memLock
	boot  int
	limit int64 // limit is the capacity in bytes, or 0 for no limit.
	used  int64
}

// memNode is a file or a directory.
type memNode struct {
	dir bool
	mod time.Time
	// id distinguishes the file from its copies, for vfs.Identity. It is assigned on first use, and
	// changes with each simulated crash.
	id memID

	// firstID is the inode number for vfs.Origin. It survives crashes.
	firstID memID

	// data is the content of a file up to the last written byte. If size is larger, the rest reads
	// as zeros. The synced fields hold the state at the last Sync.
	data, syncedData []byte
	size, syncedSize int64
	// lost lists the byte ranges that a failed sync did not write. Later syncs skip them too, like
	// a kernel that marks pages as clean after a write error. See vfs.LostSync.
	lost []span
	// opened counts the open files that refer to the node.
	opened int
	// removed is set once no directory entry refers to this file. Its space is freed when its last
	// open handle is closed.
	removed bool
	// freed is set once the content no longer counts towards Mem.used.
	freed bool

	// entries contains the children of a directory, and syncedEntries the children at the last
	// SyncDir.
	entries, syncedEntries map[string]*memNode
	// renamed is a union-find structure that groups the names connected by renames since the last
	// SyncDir.
	renamed map[string]string
}

// linked is the find operation of the union-find structure n.renamed. Two file names give the same
// result if renames since the last SyncDir connect them.
func (n *memNode) linked(name string) string {
	for {
		to, ok := n.renamed[name]
		if !ok || to == name {
			return name
		}
		name = to
	}
}

// link records a rename, so that the changes of both names survive a crash together or not at all.
func (n *memNode) link(from, to string) {
	if n.renamed == nil {
		n.renamed = map[string]string{}
	}
	if a, b := n.linked(from), n.linked(to); a != b {
		n.renamed[a] = b
	}
}

// NewMem returns an empty file system whose root is durable. now provides the modification times;
// nil means time.Now.
func NewMem(now func() time.Time) *Mem {
	if now == nil {
		now = time.Now
	}
	return &Mem{root: newMemDir(now()), now: now, files: map[*memFile]bool{}, locks: map[*memNode]*memLock{}}
}

func newMemDir(now time.Time) *memNode {
	return &memNode{dir: true, mod: now, entries: map[string]*memNode{}, syncedEntries: map[string]*memNode{}}
}

// SetLimit sets the capacity of the file system, or removes the limit if bytes is 0. Writes that
// exceed the capacity fail with ErrNoSpace.
func (m *Mem) SetLimit(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.limit = bytes
}

// Used returns the number of bytes that the files occupy.
func (m *Mem) Used() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}

// Crash returns a new Mem with the state that a power failure would leave now. If rnd is nil, only
// synced data survives. Otherwise each unsynced change survives at random: a file that grew may
// keep a prefix of its new bytes, and each written block may be old or new. A rename within one
// directory survives completely or not at all, as on every journaling file system.
func (m *Mem) Crash(rnd *rand.Rand) *Mem {
	// Simulate 64-byte disk blocks, so that a crash can tear even a small record batch.
	return m.crash(rnd, 64)
}

// CrashSectors is like Crash, but tears writes only at multiples of 512 bytes. It is for code that
// relies on atomic sectors.
func (m *Mem) CrashSectors(rnd *rand.Rand) *Mem { return m.crash(rnd, 512) }

func (m *Mem) crash(rnd *rand.Rand, block int) *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := NewMem(m.now)
	c.boot = m.boot + 1
	seen := map[*memNode]*memNode{}
	c.root = survivor(m.root, rnd, block, seen)
	for _, n := range seen {
		c.used += int64(len(n.data))
	}
	return c
}

func survivor(n *memNode, rnd *rand.Rand, block int, seen map[*memNode]*memNode) *memNode {
	if s := seen[n]; s != nil {
		return s
	}
	s := &memNode{dir: n.dir, mod: n.mod, firstID: n.firstID}
	seen[n] = s
	if n.dir {
		s.entries, s.syncedEntries = map[string]*memNode{}, map[string]*memNode{}
		names := map[string]bool{}
		for name := range n.entries {
			names[name] = true
		}
		for name := range n.syncedEntries {
			names[name] = true
		}
		// A rename is atomic, so a crash must keep or undo its effect on both file names. Unsynced
		// renames thus tie names into groups. The map records for each group whether its changes
		// survive.
		renames := map[string]bool{}
		for _, name := range slices.Sorted(maps.Keys(names)) {
			child := n.syncedEntries[name]
			if rnd != nil && child != n.entries[name] {
				linked := n.linked(name)
				survives, decided := renames[linked]
				if !decided {
					survives = rnd.IntN(2) == 0
					renames[linked] = survives
				}
				if survives {
					child = n.entries[name]
				}
			}
			if child != nil {
				c := survivor(child, rnd, block, seen)
				s.entries[name], s.syncedEntries[name] = c, c
			}
		}
		return s
	}
	data, size := n.syncedData, n.syncedSize
	if rnd != nil {
		written := n.written()
		switch rnd.IntN(4) {
		case 0:
			data, size = written, n.size
		case 1: // A torn append keeps the old bytes and a prefix of the new bytes.
			if len(written) > len(n.syncedData) {
				keep := len(n.syncedData) + rnd.IntN(len(written)-len(n.syncedData)+1)
				data = append(slices.Clone(n.syncedData), written[len(n.syncedData):keep]...)
				size = max(n.syncedSize, int64(keep))
			}
		// A random subset of the written blocks survives. The file has either its old or its new
		// size.
		case 2:
			if n.size >= n.syncedSize {
				if rnd.IntN(2) == 0 {
					size = n.size
				}
				data = n.mixed(rnd, block, size)
			}
		}
	}
	s.data, s.size = slices.Clone(data), size
	s.syncedData, s.syncedSize = s.data[:len(s.data):len(s.data)], size
	return s
}

// mixed simulates a torn write. It returns up to size bytes of the file, with randomly chosen
// blocks reverted to their last synced content. A reverted block that was never synced reads as
// zeros.
func (n *memNode) mixed(rnd *rand.Rand, block int, size int64) []byte {
	data := slices.Clone(n.written()[:min(size, int64(len(n.data)))])
	for at := 0; at < len(data); at += block {
		b := data[at:min(at+block, len(data))]
		if rnd.IntN(2) == 0 {
			clear(b)
			copy(b, n.syncedData[min(at, len(n.syncedData)):])
		}
	}
	return data
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// split cuts a path into its elements.
func split(name string) []string {
	parts := strings.Split(filepath.ToSlash(filepath.Clean(name)), "/")
	return slices.DeleteFunc(parts, func(p string) bool { return p == "" || p == "." })
}

// find returns the file or directory at a path.
func (m *Mem) find(op, name string) (*memNode, error) {
	n := m.root
	for _, p := range split(name) {
		if !n.dir {
			return nil, pathError(op, name, syscall.ENOTDIR)
		}
		n = n.entries[p]
		if n == nil {
			return nil, pathError(op, name, fs.ErrNotExist)
		}
	}
	return n, nil
}

// findDir is like find, but fails if the node is not a directory.
func (m *Mem) findDir(op, name string) (*memNode, error) {
	n, err := m.find(op, name)
	if err == nil && !n.dir {
		return nil, pathError(op, name, syscall.ENOTDIR)
	}
	return n, err
}

// isBelow reports whether a path lies inside a directory.
func isBelow(name, dir string) bool {
	inner, outer := split(name), split(dir)
	return len(inner) > len(outer) && slices.Equal(inner[:len(outer)], outer)
}

// parent gives the directory that holds a path's last element.
func (m *Mem) parent(op, name string) (*memNode, string, error) {
	parts := split(name)
	if len(parts) == 0 {
		return nil, "", pathError(op, name, fs.ErrInvalid)
	}
	n := m.root
	for _, p := range parts[:len(parts)-1] {
		n = n.entries[p]
		if n == nil {
			return nil, "", pathError(op, name, fs.ErrNotExist)
		}
		if !n.dir {
			return nil, "", pathError(op, name, syscall.ENOTDIR)
		}
	}
	return n, parts[len(parts)-1], nil
}

func (m *Mem) open(name string, create, truncate, write bool) (vfs.File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base, err := m.parent("open", name)
	if err != nil {
		return nil, err
	}
	n := dir.entries[base]
	switch {
	case n == nil && !create:
		return nil, pathError("open", name, fs.ErrNotExist)
	case n == nil:
		n = &memNode{mod: m.now()}
		dir.entries[base] = n
	case n.dir:
		return nil, pathError("open", name, syscall.EISDIR)
	}
	if truncate {
		m.truncate(n, 0)
	}
	f := &memFile{m: m, n: n, name: name, write: write}
	m.files[f] = true
	n.opened++
	return f, nil
}

// release removes f from the open files, after Close or Kill.
func (m *Mem) release(f *memFile) {
	if m.files[f] {
		delete(m.files, f)
		f.n.opened--
		m.freeIfUnused(f.n)
	}
}

// freeIfUnused frees the space of a file that has no name and is not open.
func (m *Mem) freeIfUnused(n *memNode) {
	if n.removed && n.opened == 0 {
		m.count(n, -int64(len(n.data)))
		n.freed = true
	}
}

// count updates the used space after a file has grown or shrunk by the given number of bytes.
func (m *Mem) count(n *memNode, bytes int64) {
	if !n.freed {
		m.used += bytes
	}
}

// write stores bytes in a file, without checking the capacity of the file system.
func (m *Mem) write(n *memNode, p []byte, off int64) {
	if len(p) == 0 {
		return
	}
	end := off + int64(len(p))
	if off < int64(len(n.data)) {
		n.data = slices.Clone(n.data) // Copy first, because syncedData may share the array.
	}
	if grow := end - int64(len(n.data)); grow > 0 {
		m.count(n, grow)
		n.data = append(n.data, make([]byte, grow)...)
	}
	copy(n.data[off:], p)
	n.clean(off, end)
	n.size = max(n.size, end)
	n.mod = m.now()
}

func (m *Mem) truncate(n *memNode, size int64) {
	if size < int64(len(n.data)) {
		m.count(n, size-int64(len(n.data)))
		// Limit the capacity too. syncedData may share the array, and a later append must not
		// overwrite it.
		n.data = n.data[:size:size]
	}
	n.size = size
	n.clean(size, 1<<62)
	n.mod = m.now()
}

// Open implements FS.
func (m *Mem) Open(name string) (vfs.File, error) { return m.open(name, false, false, false) }

// OpenWrite implements FS.
func (m *Mem) OpenWrite(name string) (vfs.File, error) { return m.open(name, true, false, true) }

// Reopen implements FS.
func (m *Mem) Reopen(name string) (vfs.File, error) { return m.open(name, false, false, true) }

// Create implements FS.
func (m *Mem) Create(name string) (vfs.File, error) { return m.open(name, true, true, true) }

// Remove implements FS.
func (m *Mem) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base, err := m.parent("remove", name)
	if err != nil {
		return err
	}
	n := dir.entries[base]
	if n == nil {
		return pathError("remove", name, fs.ErrNotExist)
	}
	if n.dir && len(n.entries) > 0 {
		return pathError("remove", name, syscall.ENOTEMPTY)
	}
	m.forget(n)
	delete(dir.entries, base)
	return nil
}

// RemoveAll implements FS.
func (m *Mem) RemoveAll(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base, err := m.parent("remove", name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if n := dir.entries[base]; n != nil {
		m.forget(n)
		delete(dir.entries, base)
	}
	return nil
}

// forget marks a file or a directory tree as unlinked.
func (m *Mem) forget(n *memNode) {
	n.removed = true
	m.freeIfUnused(n)
	for _, c := range n.entries {
		m.forget(c)
	}
}

// Rename implements FS.
func (m *Mem) Rename(oldName, newName string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	from, oldBase, err := m.parent("rename", oldName)
	if err != nil {
		return err
	}
	to, newBase, err := m.parent("rename", newName)
	if err != nil {
		return err
	}
	n := from.entries[oldBase]
	if n == nil {
		return pathError("rename", oldName, fs.ErrNotExist)
	}
	switch old := to.entries[newBase]; {
	case isBelow(newName, oldName):
		return pathError("rename", newName, syscall.EINVAL)
	case isBelow(oldName, newName):
		return pathError("rename", newName, syscall.ENOTEMPTY)
	case old == nil || old == n:
	case n.dir && !old.dir:
		return pathError("rename", newName, syscall.ENOTDIR)
	case !n.dir && old.dir:
		return pathError("rename", newName, syscall.EISDIR)
	case len(old.entries) > 0:
		return pathError("rename", newName, syscall.ENOTEMPTY)
	default:
		m.forget(old)
	}
	delete(from.entries, oldBase)
	to.entries[newBase] = n
	if from == to {
		from.link(oldBase, newBase)
	}
	return nil
}

// MkdirAll implements FS.
func (m *Mem) MkdirAll(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.root
	for _, p := range split(name) {
		c := n.entries[p]
		if c == nil {
			c = newMemDir(m.now())
			n.entries[p] = c
		}
		if !c.dir {
			return pathError("mkdir", name, syscall.ENOTDIR)
		}
		n = c
	}
	return nil
}

// ReadDir implements FS.
func (m *Mem) ReadDir(name string) ([]fs.DirEntry, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.findDir("open", name)
	if err != nil {
		return nil, err
	}
	var list []fs.DirEntry
	for _, base := range slices.Sorted(maps.Keys(n.entries)) {
		list = append(list, fs.FileInfoToDirEntry(memInfo(base, n.entries[base])))
	}
	return list, nil
}

// Stat implements FS.
func (m *Mem) Stat(name string) (fs.FileInfo, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.find("stat", name)
	if err != nil {
		return nil, err
	}
	return memInfo(filepath.Base(name), n), nil
}

// SyncDir implements FS.
func (m *Mem) SyncDir(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.findDir("sync", name)
	if err != nil {
		return err
	}
	n.syncedEntries, n.renamed = maps.Clone(n.entries), nil
	return nil
}

// Kill simulates the end of the process without a power failure. All written data stays, all locks
// are released, and removed files that were still open free their space.
func (m *Mem) Kill() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.locks)
	for f := range m.files {
		m.release(f)
	}
}

// BootID implements FS: each Crash is another boot.
func (m *Mem) BootID() string { return "boot-" + strconv.Itoa(m.boot) }

// FreeBytes implements FS.
func (m *Mem) FreeBytes(name string) (free, total int64, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := m.find("statfs", name); err != nil {
		return 0, 0, err
	}
	total = m.limit
	if total == 0 {
		total = 1 << 40
	}
	return max(total-m.used, 0), total, nil
}

type memFile struct {
	m      *Mem
	n      *memNode
	name   string
	write  bool
	closed bool
}

func (f *memFile) check(op string) error {
	if f.closed {
		return pathError(op, f.name, fs.ErrClosed)
	}
	return nil
}

var errNegativeOffset = errors.New("negative offset")

func (f *memFile) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, pathError("read", f.name, errNegativeOffset)
	}
	if len(p) == 0 {
		return 0, nil
	}
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.check("read"); err != nil {
		return 0, err
	}
	if off >= f.n.size {
		return 0, io.EOF
	}
	n := int(min(int64(len(p)), f.n.size-off))
	clear(p[:n])
	if off < int64(len(f.n.data)) {
		copy(p[:n], f.n.data[off:])
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *memFile) WriteAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, pathError("write", f.name, errNegativeOffset)
	}
	if len(p) == 0 {
		return 0, nil
	}
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.check("write"); err != nil {
		return 0, err
	}
	if !f.write {
		return 0, pathError("write", f.name, syscall.EBADF)
	}
	var full error
	if f.m.limit > 0 {
		// Overwriting existing bytes needs no space, so it succeeds even if the disk is over its
		// capacity.
		fits := int64(len(f.n.data)) + max(f.m.limit-f.m.used, 0) - off
		if fits < int64(len(p)) {
			p, full = p[:max(fits, 0)], pathError("write", f.name, vfs.ErrNoSpace)
		}
	}
	f.m.write(f.n, p, off)
	return len(p), full
}

func (f *memFile) Truncate(size int64) error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.check("truncate"); err != nil {
		return err
	}
	if !f.write || size < 0 {
		return pathError("truncate", f.name, syscall.EINVAL)
	}
	f.m.truncate(f.n, size)
	return nil
}

func (f *memFile) Sync() error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.check("sync"); err != nil {
		return err
	}
	data := f.n.written()
	f.n.syncedData, f.n.syncedSize = data[:len(data):len(data)], f.n.size
	return nil
}

func (f *memFile) Size() (int64, error) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.check("stat"); err != nil {
		return 0, err
	}
	return f.n.size, nil
}

func (f *memFile) Close() error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.check("close"); err != nil {
		return err
	}
	f.closed = true
	f.m.release(f)
	return nil
}

func (f *memFile) Name() string        { return f.name }
func (f *memFile) Fd() (uintptr, bool) { return 0, false }

// memID stands for the inode of a file.
type memID uint64

type fileInfo struct {
	name string
	size int64
	mod  time.Time
	dir  bool
	id   memID

	firstID memID
}

func memInfo(name string, n *memNode) fs.FileInfo {
	if n.id == 0 {
		n.id = memID(rand.Uint64())
	}
	if n.firstID == 0 {
		n.firstID = n.id
	}
	return fileInfo{name: name, size: n.size, mod: n.mod, dir: n.dir, id: n.id, firstID: n.firstID}
}

func (i fileInfo) Name() string       { return i.name }
func (i fileInfo) Size() int64        { return i.size }
func (i fileInfo) ModTime() time.Time { return i.mod }
func (i fileInfo) IsDir() bool        { return i.dir }
func (i fileInfo) Sys() any           { return i.id }
func (i fileInfo) Mode() fs.FileMode {
	if i.dir {
		return fs.ModeDir | 0o755
	}
	return 0o644
}

// Identity returns a string that distinguishes this file from its copies. vfs.Identity calls it.
func (i fileInfo) Identity() string { return fmt.Sprintf("%016x", uint64(i.id)) }

// Origin returns the simulated inode number and, for a directory, the creation time. vfs.OriginOf
// calls it.
func (i fileInfo) Origin() vfs.Origin {
	origin := vfs.Origin{Inode: uint64(i.firstID)}
	if i.dir {
		origin.BornNs = i.mod.UnixNano() // Mem never changes the time of a directory.
	}
	return origin
}
