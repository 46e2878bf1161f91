package log

import (
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"sync"

	"gregor/internal/log/vfs"
)

// A log's topic id must be on disk before its first record. Otherwise a power failure could leave records without it, and a new topic of
// the same name would get them. A sync of each partition.metadata would make large topics slow to begin, so the logs of a directory share
// one: .gregor_new_ids has a line "NAME ID" for each log that was never flushed. The last line of a name counts.

// newIDsSlack is how much the file may grow before the lines of deleted logs are removed.
const newIDsSlack = 64 << 10

// newIDs writes that file.
type newIDs struct {
	writing sync.Mutex // after Log.mu; it is held during the sync, and guards the next three fields
	named   bool       // the file's name is on disk
	size    int64      // of the file; 0 until this process has written it
	kept    int64      // its size after the last prune

	mu      sync.Mutex // a leaf
	pending []byte
	synced  int64 // how many bytes have left pending
}

// note returns what to pass to sync before the log's first record. It does not wait for the disk.
func (n *newIDs) note(path string, id [16]byte) (end int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pending = appendNewID(n.pending, filepath.Base(path), id)
	return n.synced + int64(len(n.pending))
}

func appendNewID(b []byte, name string, id [16]byte) []byte {
	return fmt.Appendf(b, "\n%s %s\n", name, formatID(id)) // the line before may be torn
}

// sync writes all lines that are noted, unless those up to end are on disk.
func (n *newIDs) sync(fsys vfs.FS, dir string, end int64) error {
	if n.linesFor(end) == nil {
		return nil
	}
	n.writing.Lock()
	defer n.writing.Unlock()
	return n.write(fsys, dir, n.linesFor(end))
}

// write moves lines from the start of pending to the disk. writing is held.
func (n *newIDs) write(fsys vfs.FS, dir string, lines []byte) error {
	if len(lines) == 0 {
		return nil
	}
	size, err := appendAndSync(fsys, filepath.Join(dir, newIDsFile), lines)
	if err != nil {
		return err
	}
	n.size = size
	if !n.named {
		if err := fsys.SyncDir(dir); err != nil {
			return err
		}
		n.named = true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pending = n.pending[len(lines):]
	n.synced += int64(len(lines))
	return nil
}

func (n *newIDs) linesFor(end int64) []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	if end <= n.synced {
		return nil
	}
	return n.pending
}

// prune leaves one line for each log that still exists, if the lines in the file and in memory have more than doubled.
func (n *newIDs) prune(fsys vfs.FS, dir string) error {
	n.writing.Lock()
	defer n.writing.Unlock()
	pending := n.linesFor(math.MaxInt64)
	if n.size+int64(len(pending)) <= 2*n.kept+newIDsSlack {
		return nil
	}
	if err := n.write(fsys, dir, pending); err != nil {
		return err
	}
	lines, err := neededNewIDs(fsys, dir)
	if err != nil {
		return err
	}
	err = vfs.ReplaceFile(fsys, filepath.Join(dir, newIDsFile), lines, true)
	if err != nil {
		n.named = false // the rename may have been done, but not synced
		return err
	}
	n.size = int64(len(lines))
	n.kept = n.size
	return nil
}

// neededNewIDs returns the file's lines for the logs that exist. A log that is created meanwhile has its line in pending.
func neededNewIDs(fsys vfs.FS, dir string) (lines []byte, err error) {
	ids, err := readNewIDs(fsys, dir)
	if err != nil {
		return nil, err
	}
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if id, found := ids[e.Name()]; found {
			lines = appendNewID(lines, e.Name(), id)
		}
	}
	return lines, fsys.SyncDir(dir) // so that no power failure brings one of the other logs back
}

// appendAndSync returns the new size of the file.
func appendAndSync(fsys vfs.FS, path string, b []byte) (end int64, err error) {
	err = updateFile(fsys, path, func(f vfs.File) error {
		size, err := f.Size()
		if err != nil {
			return err
		}
		if _, err := f.WriteAt(b, size); err != nil {
			return err
		}
		end = size + int64(len(b))
		return syncOpen(f)
	})
	return end, err
}

// readNewIDs returns the topic ids by the names of the partitions' directories.
func readNewIDs(fsys vfs.FS, dir string) (map[string][16]byte, error) {
	b, err := readFile(fsys, filepath.Join(dir, newIDsFile))
	if isNotExist(err) {
		return nil, nil
	}
	ids := map[string][16]byte{}
	for line := range strings.SplitSeq(string(b), "\n") {
		name, text, _ := strings.Cut(line, " ")
		if id, err := parseID(text); err == nil {
			ids[name] = id
		}
	}
	return ids, err
}
