package nodes

import (
	"maps"
	"path"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// Names in a log directory.
const (
	metadataLogDir  = "__cluster_metadata-0"
	metaProperties  = "meta.properties"
	quorumStateFile = "quorum-state"
)

// tree is a copy of a directory: the content of each file by its path below the directory. A
// directory has the content nil.
type tree map[string][]byte

// readTree copies a directory. A missing one gives an empty tree.
func readTree(disk *vfstest.Mem, dir string) tree {
	files := tree{}
	var walk func(below string)
	walk = func(below string) {
		entries, _ := disk.ReadDir(path.Join(dir, below))
		for _, e := range entries {
			name := path.Join(below, e.Name())
			if e.IsDir() {
				files[name] = nil
				walk(name)
			} else {
				files[name] = readFile(disk, path.Join(dir, name))
			}
		}
	}
	walk("")
	return files
}

// writeTree replaces a directory by a copy, as rm -r, cp -r and sync do.
func writeTree(disk *vfstest.Mem, dir string, files tree) {
	must(disk.RemoveAll(dir))
	must(disk.MkdirAll(dir))
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if files[name] == nil {
			must(disk.MkdirAll(path.Join(dir, name)))
		} else {
			must(vfs.WriteFile(disk, path.Join(dir, name), files[name], vfs.Unsynced))
		}
	}
	syncAll(disk)
}

// remove deletes a file or a directory for good.
func remove(disk *vfstest.Mem, name string) {
	must(disk.RemoveAll(name))
	syncAll(disk)
}

// move renames a file or directory over another, which preserves the file's identity.
func move(disk *vfstest.Mem, from, to string) {
	must(disk.MkdirAll(path.Dir(to)))
	must(disk.RemoveAll(to))
	must(disk.Rename(from, to))
	syncAll(disk)
}

func syncAll(disk *vfstest.Mem) {
	whole, err := disk.OpenDisk("/")
	must(err)
	must(whole.Sync())
}

func exists(disk *vfstest.Mem, name string) bool {
	_, err := disk.Stat(name)
	return err == nil
}

// readFile returns nil for a missing file, but not for an empty one.
func readFile(disk *vfstest.Mem, name string) []byte {
	f, err := disk.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	size, _ := f.Size()
	content := make([]byte, size)
	n, _ := f.ReadAt(content, 0)
	return content[:n]
}

// must panics on an error that only a bug in the simulation itself can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
