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

// Open does not read old segments. After a restart, their damage would stay unknown until a
// consumer or the background verification (the scrub) reads them. A damaged log therefore keeps a
// file with the base offsets of its damaged segments, one per line. After a restart these segments
// are called suspects.
//
// The file is only a hint, because the operator may have restored a segment, or Apache Kafka may
// have compacted it. The next process verifies the suspects again, and acts only on the damage that
// it finds itself. The file needs no sync: if it is lost, the scrub finds the damage again.

// damageState is the log-wide state of damage detection. The damaged ranges are stored in the
// segments.
type damageState struct {
	found atomic.Bool // found is true once this process has found damage, even after its repair.
	// suspects holds the base offsets of the segments in which an earlier process found damage. It
	// is nil once this process has verified them.
	suspects atomic.Pointer[[]int64]
	repairs  atomic.Int64 // number of damaged parts of the log that were repaired
	rewrites atomic.Int64 // counts the finished truncations and repairs of the log
	// written holds the base offsets of the damaged segments, as last saved to disk. Log.mu guards
	// it.
	written []int64
}

// loadSuspects reads logfile.DamagedFile, which lists the segments that an earlier process found
// damaged. The caller passes the entries of the log's directory.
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
	l.damage.written = []int64{-1} // No real list equals this, so RememberDamage will rewrite the file.
	return nil
}

// suspectSegments returns the segments in which an earlier process found damage, unless this
// process has verified them.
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

// RememberDamage saves the base offsets of the damaged segments in logfile.DamagedFile, so that
// they are checked again after a restart.
func (l Maintenance) RememberDamage() {
	// Without the Damaged callback, this log is not managed by package logdirs. Nobody would then
	// check its damaged segments after a restart, so do not save their list.
	if l.o.Damaged == nil {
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
		l.slog.Warn("cannot write a file; after a restart the damage is unknown until the records are read again",
			"file", path, "error", err)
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

// clearSuspects forgets which segments an earlier process found damaged. The caller must have
// verified all of them again.
func (l *Log) clearSuspects() {
	if l.damage.suspects.Swap(nil) != nil {
		l.Maintenance().RememberDamage()
	}
}
