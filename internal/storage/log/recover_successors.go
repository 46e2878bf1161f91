package log

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// The file of successors shows after a crash that a segment was removed from the middle of a log. It has a line for each sealed segment
// that is on disk:
//
//	BASE IDENTITY SIZE NEXT   the segment, its file as it was (see vfs.Identity), and the base offset of the segment after it
//
// A line counts only while its segment is that very file. No broker removes a segment from the middle and leaves the one before it
// untouched: a compaction replaces both with a new file, and a truncation cuts the earlier one. So an old line says nothing wrong, also
// if Apache Kafka or an older version has run since, and the file needs no sync.

// successorsFileState is what this process has written. Log.structure guards it.
type successorsFileState struct {
	bytes int64
	lines int
}

// spareSuccessorLines is how many outdated lines the file of a short log may have.
const spareSuccessorLines = 32

// saveSuccessors adds the lines that the file lacks. If the log is busy or the write fails, the next call makes up for that.
func (l *Log) saveSuccessors() {
	if !l.structure.TryLock() {
		return
	}
	defer l.structure.Unlock()
	if l.checkUsable() != nil || l.hole.Load() != nil { // on a full disk the old lines may be the only trace of the hole
		return
	}
	list, state := *l.segments.Load(), l.successors
	if state.lines > 2*len(list)+spareSuccessorLines {
		state = successorsFileState{}
	}
	var text []byte
	for i := 1; i < len(list) && list[i].base <= l.RecoveryPoint(); i++ {
		if s := list[i-1]; state.bytes == 0 || s.savedSuccessor != list[i].base {
			s.savedSuccessor = list[i].base
			text = fmt.Appendf(text, "%d %s %d %d\n", s.base, logio.IdentityOf(l.fs, s.path(logfile.LogSuffix)), s.size.Load(), list[i].base)
			state.lines++
		}
	}
	if len(text) == 0 {
		return
	}
	err := logio.UpdateFile(l.fs, filepath.Join(l.dir, logfile.SuccessorsFile), func(f vfs.File) error {
		if err := f.Truncate(state.bytes); err != nil {
			return err
		}
		_, err := f.WriteAt(text, state.bytes)
		return err
	})
	state.bytes += int64(len(text))
	if err != nil {
		state = successorsFileState{}
	}
	l.successors = state
}

// forgetSuccessors removes the file, so that it does not show a hole again that has been dealt with. The caller syncs the directory.
func (l *Log) forgetSuccessors() error {
	l.successors = successorsFileState{}
	return logio.RemoveFile(l.fs, filepath.Join(l.dir, logfile.SuccessorsFile))
}

// missingSuccessors returns the base offsets of segments that were between those of a log that is being opened.
func (l *Log) missingSuccessors(list []*segment) (bases []int64) {
	if len(list) < 2 {
		return nil
	}
	text, _ := logio.ReadFile(l.fs, filepath.Join(l.dir, logfile.SuccessorsFile)) // without the file nothing is known
	for line := range strings.Lines(string(text)) {
		var base, size, next int64
		var identity string
		if _, err := fmt.Sscan(line, &base, &identity, &size, &next); err != nil || !strings.HasSuffix(line, "\n") {
			continue
		}
		i := floor(list, next)
		if i < 0 || i == len(list)-1 || list[i].base != base || list[i].written != size {
			continue
		}
		if identity != logio.NoIdentity && identity == logio.IdentityOf(l.fs, list[i].path(logfile.LogSuffix)) && l.wasOnDisk(next, list[i+1]) {
			bases = append(bases, next)
		}
	}
	return bases
}
