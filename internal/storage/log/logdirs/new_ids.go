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

// A log's topic id must be durable before its first record is. Otherwise a power failure could
// leave records without an id, and a new topic of the same name would adopt them.
//
// Syncing each partition.metadata would slow down the first appends to a large topic. So each log
// directory has one file, .gregor_new_ids, and a single sync of that file covers many logs. It has
// a line "NAME TIME ID" for each log that was never flushed. The last line for a name wins.

const (
	// newIDsSlack avoids frequent pruning of a small .gregor_new_ids. The file is pruned when it
	// has doubled since the last pruning, and grown by this many bytes more.
	newIDsSlack = 64 << 10
	// The topic id of a new log is normally written to .gregor_new_ids just before the log's first
	// append. If more than maxPendingIDs ids are waiting, prune writes them earlier.
	maxPendingIDs = 256
)

// idLine is one line of .gregor_new_ids.
type idLine struct {
	name      string // name is the name of the partition's directory.
	id        [16]byte
	writtenNs int64 // writtenNs is the modification time of partition.metadata, or -1.
}

// fits reports whether the modification time of a partition.metadata file matches the time in this
// line of .gregor_new_ids. It accepts a file that is up to a minute older, because a power failure
// can set the modification time back to the file's creation. On a slow disk, seconds can pass
// between creating and writing the file.
func (line idLine) fits(modified time.Time) bool {
	earlier := time.Unix(0, line.writtenNs).Sub(modified)
	return earlier >= 0 && earlier < time.Minute
}

func (line idLine) appendTo(b []byte) []byte {
	// The leading newline ends a previous line that may be torn.
	return fmt.Appendf(b, "\n%s %d %s\n", line.name, line.writtenNs, ident.UUID(line.id).String())
}

// newIDs writes the .gregor_new_ids of one log directory.
type newIDs struct {
	writing sync.Mutex // writing guards the file, size and kept. It is taken after a log's mutex.
	size    int64      // size is the size of the file, or 0 until this process has written it.
	kept    int64      // kept is the size of the file after the last prune.

	mu sync.Mutex // mu guards pending and synced. No other lock is taken while it is held.
	// pending holds the lines that are not yet in .gregor_new_ids. Their writtenNs field is still
	// unset, because it costs a Stat for each log, which would slow down startup.
	pending []idLine
	synced  int64 // synced counts the lines that have been made durable.
}

// note queues a log's topic id for .gregor_new_ids, without any I/O. The caller must pass the
// result to sync before the log's first append.
func (n *newIDs) note(path string, id [16]byte) (end int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pending = append(n.pending, idLine{name: filepath.Base(path), id: id})
	return n.synced + int64(len(n.pending))
}

// sync makes a queued topic id durable. The end argument is the queue position that newIDs.note
// returned for it. If a write is needed, it includes all queued ids.
func (n *newIDs) sync(fsys vfs.FS, dir string, end int64) error {
	if n.linesFor(end) == nil {
		return nil
	}
	n.writing.Lock()
	defer n.writing.Unlock()
	return n.write(fsys, dir, n.linesFor(end))
}

// write appends the given lines to .gregor_new_ids, syncs it, and removes them from n.pending. They
// must be a prefix of n.pending. The caller must hold n.writing.
func (n *newIDs) write(fsys vfs.FS, dir string, lines []idLine) error {
	if len(lines) == 0 {
		return nil
	}
	var text []byte
	for _, line := range lines {
		// If Stat fails, record -1 and go on, so that the other logs still get their lines.
		line.writtenNs = -1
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

// prune rewrites .gregor_new_ids without the lines of deleted logs. It does so only if the file has
// more than doubled since it was last pruned, or if many lines are waiting to be written.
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

// neededNewIDs returns the lines of .gregor_new_ids whose logs still exist. The result may miss a
// log that is created during the call. That log's line is still queued in memory, and is written
// later.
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
	// The caller is about to drop the lines of deleted logs from the file. Make those deletions
	// durable first. Otherwise a power failure could bring back a log without its topic id.
	return lines, fsys.SyncDir(dir)
}

// extendNewIDs appends to the file, syncs it, and returns its new size.
func extendNewIDs(fsys vfs.FS, dir string, b []byte) (end int64, err error) {
	err = logio.UpdateFile(fsys, filepath.Join(dir, logfile.NewIDsFile), func(f vfs.File) error {
		// Syncing the directory makes the name of .gregor_new_ids durable, as well as earlier
		// deletions of logs. It must happen before the new topic ids are written. Otherwise a power
		// failure could bring back a deleted log, and the file would give it the topic id of a new
		// log with the same name.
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

// readNewIDs returns the last complete line for each directory name.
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
		// Skip a partly written line. The id is the last field, so such a line has no valid id.
		if idErr == nil && timeErr == nil {
			ids[fields[0]] = idLine{fields[0], id, writtenNs}
		}
	}
	return ids, err
}
