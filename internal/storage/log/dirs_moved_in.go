package log

import "path/filepath"

// MovedIn reports whether somebody has put this log into its log directory while the broker was down. It is false if that cannot be
// told, as after a power failure.
func (l *Log) MovedIn() bool { return l.o.movedIn }

// isMovedIn reports whether the last process is known not to have had a log in this directory. The checkpoints of a clean stop list all
// logs, and after a kill the run file does. A directory gets its first checkpoint before its first log.
func (dir *logDir) isMovedIn(b brokenLog) bool {
	if b.offsets != noOffsets || b.writtenByThisProcess {
		return false
	}
	if dir.lastRun != nil {
		_, known := dir.lastRun.logs[filepath.Base(b.path)]
		return !known
	}
	return dir.clean || dir.isNew
}
