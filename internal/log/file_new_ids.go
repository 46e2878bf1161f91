package log

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"gregor/internal/log/vfs"
)

// A log's topic id must be on disk before its first record. Otherwise a power failure could leave records without it, and a new topic of
// the same name would get them. A sync of each partition.metadata would make large topics slow to begin, so the logs of a directory share
// one: .gregor_new_ids has a line "NAME ID" for each log that was never flushed. The last line of a name counts.

// newIDs writes that file.
type newIDs struct {
	writing sync.Mutex // after Log.mu; it is held during the sync

	mu      sync.Mutex // a leaf
	pending []byte
	synced  int64 // how many bytes have left pending
}

// note returns what to pass to sync before the log's first record. It does not wait for the disk.
func (n *newIDs) note(path string, id [16]byte) (end int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pending = fmt.Appendf(n.pending, "\n%s %s\n", filepath.Base(path), formatID(id)) // the line before may be torn
	return n.synced + int64(len(n.pending))
}

// sync writes all lines that are noted, unless those up to end are on disk.
func (n *newIDs) sync(fsys vfs.FS, dir string, end int64) error {
	if n.linesFor(end) == nil {
		return nil
	}
	n.writing.Lock()
	defer n.writing.Unlock()
	lines := n.linesFor(end)
	if lines == nil {
		return nil
	}
	if err := appendAndSync(fsys, filepath.Join(dir, newIDsFile), lines); err != nil {
		return err
	}
	if n.synced == 0 {
		if err := fsys.SyncDir(dir); err != nil {
			return err
		}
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

func appendAndSync(fsys vfs.FS, path string, b []byte) error {
	return updateFile(fsys, path, func(f vfs.File) error {
		size, err := f.Size()
		if err != nil {
			return err
		}
		if _, err := f.WriteAt(b, size); err != nil {
			return err
		}
		return syncOpen(f)
	})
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
