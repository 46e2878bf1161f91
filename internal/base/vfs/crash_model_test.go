package vfs_test

import (
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// naiveNode is a simple model of a file or directory, which shares no code with Mem. It tracks for
// each byte whether it has been synced.
type naiveNode struct {
	cache, disk []byte
	// dirty[i] is true if cache[i] is waiting to be synced.
	dirty []bool
	// shrunk is true if the file was truncated since the last sync.
	shrunk bool
	file   vfs.File

	names, namesOnDisk map[string]*naiveNode // nil for a file
}

func newNaiveDir() *naiveNode {
	return &naiveNode{names: map[string]*naiveNode{}, namesOnDisk: map[string]*naiveNode{}}
}

func (n *naiveNode) resize(size int) {
	n.shrunk = n.shrunk || size < len(n.cache)
	for len(n.cache) < size {
		n.cache, n.dirty = append(n.cache, 0), append(n.dirty, true)
	}
	n.cache, n.dirty = n.cache[:size], n.dirty[:size]
}

func byteAt(b []byte, i int) byte {
	if i < len(b) {
		return b[i]
	}
	return 0
}

// flushed returns what the disk would contain after a sync.
func (n *naiveNode) flushed() []byte {
	out := slices.Clone(n.cache)
	for i := range out {
		if !n.dirty[i] {
			out[i] = byteAt(n.disk, i)
		}
	}
	return out
}

func (n *naiveNode) sync() {
	n.disk, n.shrunk, n.namesOnDisk = n.flushed(), false, maps.Clone(n.names)
	clear(n.dirty)
}

func (n *naiveNode) syncAll() {
	n.sync()
	for _, child := range n.names {
		child.syncAll()
	}
}

// explains reports whether the named file or directory in fsys is a possible state of the model
// node n after a power failure. A nil n means that the path must not exist. If lucky is false, only
// synced data may have survived. If it is true, any unsynced byte or directory entry may have
// survived too.
func (n *naiveNode) explains(fsys vfs.FS, name string, lucky bool) bool {
	info, err := fsys.Stat(name)
	if n == nil || err != nil {
		return n == nil && err != nil
	}
	if info.IsDir() != (n.names != nil) {
		return false
	}
	if !info.IsDir() {
		return n.explainsContent([]byte(content(fsys, name)), lucky)
	}
	for _, base := range modelNames {
		child := path.Join(name, base)
		if !n.namesOnDisk[base].explains(fsys, child, lucky) && !(lucky && n.names[base].explains(fsys, child, lucky)) {
			return false
		}
	}
	return true
}

func (n *naiveNode) explainsContent(got []byte, lucky bool) bool {
	if !lucky {
		return slices.Equal(got, n.disk)
	}
	flushed := n.flushed()
	for i, b := range got {
		if b != byteAt(n.disk, i) && b != byteAt(flushed, i) {
			return false
		}
	}
	return len(got) >= min(len(n.disk), len(flushed)) && len(got) <= max(len(n.disk), len(flushed))
}

// modelNames are the entries that a directory of the model can have: the files "f" and "g", and the
// subdirectory "d".
var modelNames = []string{"f", "g", "d"}

// crashModel applies each file operation to both a vfstest.Mem and a tree of naiveNodes.
type crashModel struct {
	mem    *vfstest.Mem
	root   *naiveNode
	files  []*naiveNode // includes files that were unlinked
	writes byte
}

func (c *crashModel) drawDir(t *rapid.T) (*naiveNode, string) {
	if d := c.root.names["d"]; d != nil && rapid.Bool().Draw(t, "in d") {
		return d, "/d/"
	}
	return c.root, "/"
}

func (c *crashModel) drawFile(t *rapid.T) *naiveNode {
	return c.files[len(c.files)-1-rapid.IntRange(0, min(2, len(c.files)-1)).Draw(t, "file")]
}

func drawName(t *rapid.T) string { return rapid.SampledFrom(modelNames[:2]).Draw(t, "name") }

func (c *crashModel) create(t *rapid.T) {
	dir, prefix := c.drawDir(t)
	name := drawName(t)
	if dir.names[name] == nil {
		dir.names[name] = &naiveNode{}
		c.files = append(c.files, dir.names[name])
	}
	dir.names[name].resize(0)
	dir.names[name].file = must(c.mem.Create(prefix + name))
}

func (c *crashModel) write(t *rapid.T) {
	n := c.drawFile(t)
	at := rapid.SampledFrom([]int{len(n.cache), 0, len(n.cache) / 2, len(n.cache) + 5}).Draw(t, "at")
	c.writes = c.writes%255 + 1
	p := slices.Repeat([]byte{c.writes}, rapid.SampledFrom([]int{3, 70, 1}).Draw(t, "bytes"))
	must(n.file.WriteAt(p, int64(at)))
	n.resize(max(len(n.cache), at+len(p)))
	for i, b := range p {
		n.cache[at+i], n.dirty[at+i] = b, true
	}
}

func (c *crashModel) truncate(t *rapid.T) {
	n, size := c.drawFile(t), rapid.IntRange(0, 100).Draw(t, "size")
	check(n.file.Truncate(int64(size)))
	n.resize(size)
}

func (c *crashModel) sync(t *rapid.T) {
	n := c.drawFile(t)
	check(n.file.Sync())
	n.sync()
}

func (c *crashModel) LoseSync(t *rapid.T) {
	n := c.drawFile(t)
	if n.shrunk {
		t.Skip("nothing says whether the bytes that were cut off come back")
	}
	f := vfs.WithHook(n.file, func(vfs.Op, string) error { return &vfs.LostSync{Err: vfs.ErrFault} })
	wantError(t, "the lost sync", f.Sync(), vfs.ErrFault)
	clear(n.dirty)
}

func (c *crashModel) syncDir(t *rapid.T) {
	dir, name := c.drawDir(t)
	check(c.mem.SyncDir(name))
	dir.sync()
}

func (c *crashModel) syncDisk(*rapid.T) {
	check(must(c.mem.OpenDisk("/")).Sync())
	c.root.syncAll()
}

func (c *crashModel) rename(t *rapid.T) {
	from, fromPrefix := c.drawDir(t)
	to, toPrefix := c.drawDir(t)
	oldName, newName := drawName(t), drawName(t)
	n := from.names[oldName]
	if n == nil {
		t.Skip("there is no such file")
	}
	check(c.mem.Rename(fromPrefix+oldName, toPrefix+newName))
	delete(from.names, oldName)
	to.names[newName] = n
}

func (c *crashModel) remove(t *rapid.T) {
	dir, prefix := c.drawDir(t)
	name := rapid.SampledFrom(modelNames).Draw(t, "name")
	check(c.mem.RemoveAll(prefix + name))
	delete(dir.names, name)
}

func (c *crashModel) mkdir(*rapid.T) {
	check(c.mem.MkdirAll("/d"))
	if c.root.names["d"] == nil {
		c.root.names["d"] = newNaiveDir()
	}
}

// TestCrashAgainstNaiveModel simulates a power failure after each random file operation. All synced
// data must survive, and no data may appear that was never written.
func TestCrashAgainstNaiveModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		mem, f := memWith("/f", "")
		c := &crashModel{mem: mem, root: newNaiveDir(), files: []*naiveNode{{file: f}}}
		c.root.names["f"] = c.files[0]
		c.root.sync()
		rnd := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		t.Repeat(map[string]func(*rapid.T){
			"create": c.create, "write": c.write, "write more": c.write, "truncate": c.truncate, "rename": c.rename, "remove": c.remove,
			"mkdir": c.mkdir, "sync": c.sync, "lose a sync": c.LoseSync, "sync a directory": c.syncDir, "sync the disk": c.syncDisk,
			"": func(t *rapid.T) {
				if after := mem.Crash(nil); !c.root.explains(after, "/", false) {
					t.Fatalf("a power failure without luck left %q, want exactly what was synced", tree(after, "/"))
				}
				if after := mem.Crash(rnd); !c.root.explains(after, "/", true) {
					t.Fatalf("a power failure left %q, want each name and byte as it was synced or as it is now", tree(after, "/"))
				}
			},
		})
	})
}
