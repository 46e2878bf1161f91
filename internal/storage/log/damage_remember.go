package log

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A start does not read old segments, so it would forget their damage until a consumer or the scrub reads them. Therefore the
// directory of a damaged log has a file with the base offsets of the damaged segments, one on each line.
//
// The file is only a hint. Meanwhile the operator may have restored a segment, or Apache Kafka may have compacted it. So the next
// process reads those segments again, and only what it finds there is refused to readers and repaired. For the same reason the
// file needs no sync: if it is lost, the scrub finds the damage again.

// damageState is what a log knows of its damage, besides the ranges in its segments.
type damageState struct {
	found    atomic.Bool             // this process has found damage, which may be gone by now
	suspects atomic.Pointer[[]int64] // segments that an earlier process found damaged, and this one has not read; nil: none
	repairs  atomic.Int64            // ranges
	rewrites atomic.Int64            // finished truncations and repairs; see damage_verify.go
	written  []int64                 // what the file says; Log.mu guards it
}

// loadSuspects reads the file of damaged segments. names are the files in the log's directory.
func (l *Log) loadSuspects(names []fs.DirEntry) error {
	if !hasFile(names, logfile.DamagedFile) {
		return nil
	}
	b, err := logio.ReadFile(l.fs, filepath.Join(l.dir, logfile.DamagedFile))
	if err != nil {
		return err
	}
	var bases []int64
	for _, word := range strings.Fields(string(b)) {
		base, err := strconv.ParseInt(word, 10, 64)
		if err == nil {
			bases = append(bases, base)
		}
	}
	l.damage.suspects.Store(&bases)
	l.damage.written = []int64{-1} // equals no list of segments, so the file is replaced or removed
	return nil
}

// suspectSegments returns the segments that were damaged before the start, and have not been read since.
func (l *Log) suspectSegments() (list []*segment) {
	bases := l.damage.suspects.Load()
	if bases == nil {
		return nil
	}
	for _, s := range *l.segments.Load() {
		if slices.Contains(*bases, s.base) {
			list = append(list, s)
		}
	}
	return list
}

// RememberDamage brings the file of damaged segments up to date.
func (l Maintenance) RememberDamage() {
	if l.o.Damaged == nil { // only the logs of Dirs are read again
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.usable() != nil {
		return
	}
	var bases []int64
	for _, s := range l.suspectSegments() {
		bases = append(bases, s.base)
	}
	for _, d := range l.Damages() {
		bases = append(bases, d.segment)
	}
	slices.Sort(bases)
	bases = slices.Compact(bases)
	if slices.Equal(bases, l.damage.written) {
		return
	}
	path := filepath.Join(l.dir, logfile.DamagedFile)
	if err := writeDamagedFile(l.fs, path, bases); err != nil {
		l.slog.Warn("cannot write a file; after a restart the damage is unknown until the records are read again", "file", path, "error", err)
		return
	}
	l.damage.written = bases
}

func writeDamagedFile(fsys vfs.FS, path string, bases []int64) error {
	if len(bases) == 0 {
		return logio.RemoveFile(fsys, path)
	}
	var text []byte
	for _, base := range bases {
		text = fmt.Appendf(text, "%d\n", base)
	}
	return vfs.ReplaceFile(fsys, path, text, vfs.Unsynced)
}

// clearSuspects is called when all suspect segments have been read.
func (l *Log) clearSuspects() {
	if l.damage.suspects.Swap(nil) != nil {
		l.Maintenance().RememberDamage()
	}
}
