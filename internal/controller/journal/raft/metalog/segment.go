package metalog

import (
	"errors"
	"io/fs"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// segment is one file of the log with its two indexes, which are rebuilt when the segment is
// opened.
type segment struct {
	base  int64 // base is the offset of the segment's first record.
	log   vfs.File
	size  int64
	index *logfile.IndexWriter
}

// parseSegmentName returns the base offset in the name of a log file.
func parseSegmentName(name string) (base int64, ok bool) {
	base, suffix, ok := logfile.ParseSegmentName(name)
	return base, ok && suffix == logfile.LogSuffix
}

// segmentsIn returns the base offsets of the segments among files, in ascending order.
func segmentsIn(files []fs.DirEntry) (bases []int64) {
	for _, f := range files {
		if base, ok := parseSegmentName(f.Name()); ok {
			bases = append(bases, base)
		}
	}
	slices.Sort(bases)
	return bases
}

// openSegment opens a segment and empties its indexes, which the caller must rebuild.
func openSegment(fsys vfs.FS, dir string, base int64) (*segment, error) {
	s := &segment{base: base}
	if err := s.open(fsys, dir); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *segment) open(fsys vfs.FS, dir string) (err error) {
	if s.log, err = fsys.OpenWrite(logfile.SegmentPath(dir, s.base, logfile.LogSuffix)); err != nil {
		return err
	}
	if s.size, err = s.log.Size(); err != nil {
		return err
	}
	s.index, err = logfile.CreateIndexes(fsys, dir, s.base)
	return err
}

// write appends encoded batches without a sync.
func (s *segment) write(b []byte) error {
	if _, err := s.log.WriteAt(b, s.size); err != nil {
		return err
	}
	s.size += int64(len(b))
	return nil
}

// cut truncates the segment at a file position, syncs it, and empties the indexes.
func (s *segment) cut(pos int64) error {
	if err := s.log.Truncate(pos); err != nil {
		return err
	}
	s.size = pos
	if err := s.index.Reset(); err != nil {
		return err
	}
	// Sync the truncation before new batches overwrite these positions. Otherwise a power failure
	// could leave a mix of old and new pages, whereas recovery expects the missing pages of a torn
	// write to read as zeros.
	return s.log.Sync()
}

// cutTail truncates the segment at a file position, and syncs it. It leaves the indexes unchanged,
// so they must have no entries at or after pos.
func (s *segment) cutTail(pos int64) error {
	if err := s.log.Truncate(pos); err != nil {
		return err
	}
	s.size = pos
	return s.log.Sync()
}

func (s *segment) close() {
	if s.log != nil {
		_ = s.log.Close()
	}
	if s.index != nil {
		s.index.Close()
	}
}

func removeSegment(fsys vfs.FS, dir string, base int64) error {
	for _, suffix := range []string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix} {
		path := logfile.SegmentPath(dir, base, suffix)
		if err := fsys.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
