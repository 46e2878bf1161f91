package log

import (
	"path/filepath"

	"gregor/internal/storage/log/logfile"
)

// WrittenBetween returns two times between which this replica wrote the record at offset. They are
// the modification times of files, and 0 if unknown.
func (l *Log) WrittenBetween(offset int64) (earliestMs, latestMs int64) {
	list := *l.segments.Load()
	i := floor(list, offset)
	latestMs, _ = l.fileTimestamp(list[max(i, 0)])
	if i > 0 {
		earliestMs, _ = l.fileTimestamp(list[i-1])
	} else if info, err := l.fs.Stat(filepath.Join(l.dir, logfile.PartitionMetadataFile)); err == nil {
		earliestMs = info.ModTime().UnixMilli()
	}
	return earliestMs, latestMs
}
