package log

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// The successors file lets Open detect, even after a crash, that a segment was removed from the
// middle of a log. It has one line for each sealed segment that has been synced:
//
//	 BASE IDENTITY SIZE NEXT
//
// BASE is the segment's base offset, and NEXT is that of the following segment. IDENTITY (see
// vfs.Identity) and SIZE describe the segment's .log file. If they no longer match, the line is
// ignored.
//
// An outdated line causes no false alarm, even if Apache Kafka or an older release has run since.
// Whenever a broker removes a middle segment, it changes the preceding segment too: compaction
// merges the two, and a truncation shortens the preceding one. So the successors file needs no
// sync.

// successorsFileState counts the bytes and lines that this process has written to
// logfile.SuccessorsFile. Log.structure guards it.
type successorsFileState struct {
	bytes int64
	lines int
}

// logfile.SuccessorsFile accumulates obsolete lines. It is rewritten when it has more than
// 2*segments + spareSuccessorLines lines.
const spareSuccessorLines = 32

// saveSuccessors records in logfile.SuccessorsFile which segment follows each durable sealed
// segment. If Log.structure is locked or the write fails, it leaves the work to the next call.
func (l *Log) saveSuccessors() {
	if !l.structure.TryLock() {
		return
	}
	defer l.structure.Unlock()
	// If segments are missing from the log, leave logfile.SuccessorsFile as it is. On a full disk
	// it may be the only record of the loss.
	if l.checkUsable() != nil || l.hole.Load() != nil {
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
			text = fmt.Appendf(text, "%d %s %d %d\n", s.base,
				logio.IdentityOf(l.fs, s.path(logfile.LogSuffix)), s.size.Load(), list[i].base)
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

// forgetSuccessors removes the file that records which segment follows which. It is called once a
// gap in the log has been dealt with. If the file stayed, the next Open would report the same gap
// again. The caller must sync the directory.
func (l *Log) forgetSuccessors() error {
	l.successors = successorsFileState{}
	return logio.RemoveFile(l.fs, filepath.Join(l.dir, logfile.SuccessorsFile))
}

// missingSuccessors returns the base offsets of the segments that are missing from the middle of
// list. It finds them in logfile.SuccessorsFile, which records which segment follows which.
func (l *Log) missingSuccessors(list []*segment) (bases []int64) {
	if len(list) < 2 {
		return nil
	}
	// Ignore a read error, because the log can be opened without this file.
	text, _ := logio.ReadFile(l.fs, filepath.Join(l.dir, logfile.SuccessorsFile))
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
		if identity != logio.NoIdentity &&
			identity == logio.IdentityOf(l.fs, list[i].path(logfile.LogSuffix)) && l.wasOnDisk(next, list[i+1]) {
			bases = append(bases, next)
		}
	}
	return bases
}
