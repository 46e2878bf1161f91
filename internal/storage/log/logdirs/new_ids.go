package logdirs

import (
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A log's topic id must be on disk before its first record. Otherwise a power failure could leave records without it, and a new topic of
// the same name would get them. A sync of each partition.metadata would make large topics slow to begin, so the logs of a directory share
// one: .gregor_new_ids gets a line "NAME TIME ID" for each log that was never flushed. The last line of a name counts.

const (
	// newIDsSlack is by how many bytes the file may grow before the lines of deleted logs are removed.
	newIDsSlack = 64 << 10
	// maxPendingIDs is how many lines may stay in memory while no new log gets a record.
	maxPendingIDs = 256
)

// idLine is a line of that file.
type idLine struct {
	name      string // of the partition's directory
	id        [16]byte
	writtenNs int64 // the modification time of its partition.metadata; -1 if unknown
}

// fits reports whether a partition.metadata with this time is the file that was noted. A power failure may leave the time of the file's
// creation, which on a slow disk is seconds before its write.
func (line idLine) fits(modified time.Time) bool {
	earlier := time.Unix(0, line.writtenNs).Sub(modified)
	return earlier >= 0 && earlier < time.Minute
}

func (line idLine) appendTo(b []byte) []byte {
	return fmt.Appendf(b, "\n%s %d %s\n", line.name, line.writtenNs, ident.UUID(line.id).String()) // the line before may be torn
}

// newIDs writes the file.
type newIDs struct {
	writing sync.Mutex // after Log.mu; it is held during the sync, and guards the next two fields
	size    int64      // of the file; 0 until this process has written it
	kept    int64      // its size after the last prune

	mu      sync.Mutex // a leaf
	pending []idLine   // without their times, which would slow the start
	synced  int64      // how many lines have left pending
}

// note returns what to pass to sync before the log's first record. It does not wait for the disk.
func (n *newIDs) note(path string, id [16]byte) (end int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pending = append(n.pending, idLine{name: filepath.Base(path), id: id})
	return n.synced + int64(len(n.pending))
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
func (n *newIDs) write(fsys vfs.FS, dir string, lines []idLine) error {
	if len(lines) == 0 {
		return nil
	}
	var text []byte
	for _, line := range lines {
		line.writtenNs = -1 // one log's fault must not stop the others
		if info, err := fsys.Stat(filepath.Join(dir, line.name, logfile.PartitionMetadataFile)); err == nil {
			line.writtenNs = info.ModTime().UnixNano()
		}
		text = line.appendTo(text)
	}
	size, err := extendNewIDs(fsys, dir, text)
	if err != nil {
		return err
	}
	n.size = size
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pending = n.pending[len(lines):]
	n.synced += int64(len(lines))
	return nil
}

func (n *newIDs) linesFor(end int64) []idLine {
	n.mu.Lock()
	defer n.mu.Unlock()
	if end <= n.synced {
		return nil
	}
	return n.pending
}

// prune leaves one line for each log that still exists, if the file has more than doubled or many lines are in memory.
func (n *newIDs) prune(fsys vfs.FS, dir string) error {
	n.writing.Lock()
	defer n.writing.Unlock()
	pending := n.linesFor(math.MaxInt64)
	if n.size <= 2*n.kept+newIDsSlack && len(pending) <= maxPendingIDs {
		return nil
	}
	if err := n.write(fsys, dir, pending); err != nil {
		return err
	}
	lines, err := neededNewIDs(fsys, dir)
	if err != nil {
		return err
	}
	if err := vfs.ReplaceFile(fsys, filepath.Join(dir, logfile.NewIDsFile), lines, vfs.Synced); err != nil {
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
		if line, found := ids[e.Name()]; found {
			lines = line.appendTo(lines)
		}
	}
	return lines, fsys.SyncDir(dir) // so that no power failure brings one of the other logs back
}

// extendNewIDs appends to the file, syncs it, and returns its new size.
func extendNewIDs(fsys vfs.FS, dir string, b []byte) (end int64, err error) {
	err = logio.UpdateFile(fsys, filepath.Join(dir, logfile.NewIDsFile), func(f vfs.File) error {
		// This keeps the file's name. It comes first, so that a deleted log cannot come back and take the line of its successor.
		if err := fsys.SyncDir(dir); err != nil {
			return err
		}
		size, err := f.Size()
		if err != nil {
			return err
		}
		if _, err := f.WriteAt(b, size); err != nil {
			return err
		}
		end = size + int64(len(b))
		return logio.SyncOpen(f)
	})
	return end, err
}

// readNewIDs returns the last whole line of each name.
func readNewIDs(fsys vfs.FS, dir string) (map[string]idLine, error) {
	b, err := logio.ReadFile(fsys, filepath.Join(dir, logfile.NewIDsFile))
	if logio.IsNotExist(err) {
		return nil, nil
	}
	ids := map[string]idLine{}
	for text := range strings.Lines(string(b)) {
		fields := strings.Fields(text)
		if len(fields) != 3 {
			continue
		}
		id, idErr := logfile.ParseID(fields[2])
		writtenNs, timeErr := strconv.ParseInt(fields[1], 10, 64)
		if idErr == nil && timeErr == nil { // the id comes last, because a torn one cannot be parsed
			ids[fields[0]] = idLine{fields[0], id, writtenNs}
		}
	}
	return ids, err
}
