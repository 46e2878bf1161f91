package log

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/log/vfs"
)

// A log's topic id must be on disk before its first record. Otherwise a power failure could leave records without it, and a new topic of
// the same name would get them. A sync of each partition.metadata would make large topics slow to begin, so the logs of a directory share
// one: .gregor_new_ids gets a line "NAME TIME TIME ID" for each log that was never flushed. The last line of a name counts.

const (
	// newIDsSlack is by how many bytes the file may grow before the lines of deleted logs are removed.
	newIDsSlack = 64 << 10
	// maxPendingIDs is how many lines may stay in memory while no new log gets a record.
	maxPendingIDs = 256
)

// idLine is a line of that file.
type idLine struct {
	name  string // of the partition's directory
	id    [16]byte
	times fileTimes
}

// fileTimes tell a log from a later one of the same name. They are modification times, or 0 if unknown.
type fileTimes struct {
	idNs  int64 // of the log's partition.metadata
	dirNs int64 // of the log directory's meta.properties
}

// cancelledTimes mark a line that no longer counts.
var cancelledTimes = fileTimes{-1, -1}

// showAnotherLog reports whether a log with these times is proven not to be the one that was noted. After a rollback, an older release may
// have created the topic again without a line. A file system with a journal keeps partition.metadata if it keeps the later segment.
//
// A copy of the directory may have new times, which prove nothing. Without a proof the line counts, because that breaks no promise: a log
// that has lost its id was never flushed, so the power failure could have taken its records as well. No topic may get those of another.
func (t fileTimes) showAnotherLog(noted fileTimes) bool {
	if t.idNs == 0 || noted.idNs == 0 {
		return false
	}
	return isSameTime(t.dirNs, noted.dirNs) && !isSameTime(t.idNs, noted.idNs)
}

// isSameTime allows for a power failure that leaves the time of a file's creation, a moment before its write.
func isSameTime(foundNs, notedNs int64) bool {
	earlier := time.Duration(notedNs - foundNs)
	return earlier >= 0 && earlier < time.Minute
}

func (line idLine) appendTo(b []byte) []byte {
	return fmt.Appendf(b, "\n%s %d %d %s\n", line.name, line.times.idNs, line.times.dirNs, formatID(line.id)) // the line before may be torn
}

// modifiedNs returns the modification time of a file; 0 if the file is missing, and after an error.
func modifiedNs(fsys vfs.FS, path string) (int64, error) {
	info, err := fsys.Stat(path)
	if isNotExist(err) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return info.ModTime().UnixNano(), nil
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
	// A line counts without its times, and one log's fault must not stop the others.
	dirNs, _ := modifiedNs(fsys, MetaPropertiesPath(dir))
	var text []byte
	for _, line := range lines {
		idNs, _ := modifiedNs(fsys, filepath.Join(dir, line.name, partitionMetadataFile))
		line.times = fileTimes{idNs, dirNs}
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

// cancel makes a line count no longer, on disk and in memory.
func (n *newIDs) cancel(fsys vfs.FS, dir string, line *idLine) error {
	n.writing.Lock()
	defer n.writing.Unlock()
	if _, err := extendNewIDs(fsys, dir, idLine{line.name, line.id, cancelledTimes}.appendTo(nil)); err != nil {
		return err
	}
	line.times = cancelledTimes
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
	if err := vfs.ReplaceFile(fsys, filepath.Join(dir, newIDsFile), lines, true); err != nil {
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
	err = updateFile(fsys, filepath.Join(dir, newIDsFile), func(f vfs.File) error {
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
		return syncOpen(f)
	})
	return end, err
}

// readNewIDs returns the last whole line of each name.
func readNewIDs(fsys vfs.FS, dir string) (map[string]*idLine, error) {
	b, err := readFile(fsys, filepath.Join(dir, newIDsFile))
	if isNotExist(err) {
		return nil, nil
	}
	ids := map[string]*idLine{}
	for text := range strings.Lines(string(b)) {
		fields := strings.Fields(text)
		if len(fields) != 4 {
			continue
		}
		idNs, idTimeErr := strconv.ParseInt(fields[1], 10, 64)
		dirNs, dirTimeErr := strconv.ParseInt(fields[2], 10, 64)
		id, idErr := parseID(fields[3]) // the id comes last, because a torn one cannot be parsed
		if errors.Join(idTimeErr, dirTimeErr, idErr) == nil {
			ids[fields[0]] = &idLine{fields[0], id, fileTimes{idNs, dirNs}}
		}
	}
	return ids, err
}
