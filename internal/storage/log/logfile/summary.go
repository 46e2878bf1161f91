package logfile

import (
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

// Summary describes the records in a partition's directory.
type Summary struct {
	// Start is the base offset of the first segment, and End is the offset after the last readable
	// batch.
	Start, End int64
	LastEpoch  int32 // LastEpoch is the leader epoch of the last readable batch, or -1.
	Bytes      int64 // Bytes is the total size of the segments.
}

// Summarize reads the Summary of a partition's directory. Unlike opening the log, it changes no
// file.
func Summarize(fsys vfs.FS, dir string) (Summary, error) {
	s := Summary{LastEpoch: -1}
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return s, err
	}
	var bases []int64
	for _, e := range names {
		if base, suffix, ok := ParseSegmentName(e.Name()); ok && suffix == LogSuffix {
			info, err := e.Info()
			if err != nil {
				return s, err
			}
			bases = append(bases, base)
			s.Bytes += info.Size()
		}
	}
	if len(bases) == 0 {
		return s, nil
	}
	s.Start, s.End = slices.Min(bases), slices.Max(bases)
	slices.Sort(bases)
	for _, base := range slices.Backward(bases) {
		end, epoch, err := LastBatchOf(fsys, SegmentPath(dir, base, LogSuffix))
		if err != nil || end >= 0 {
			s.End, s.LastEpoch = max(s.End, end), epoch
			return s, err
		}
	}
	return s, nil
}

// LastBatchOf returns the next offset and the leader epoch of the last readable batch in a segment
// file, or -1, -1 if there is none.
func LastBatchOf(fsys vfs.FS, path string) (end int64, epoch int32, err error) {
	end, epoch = -1, -1
	_, err = EachHeaderOf(fsys, path, func(b record.Batch) error {
		end, epoch = b.NextOffset(), b.LeaderEpoch()
		return nil
	})
	return end, epoch, err
}

// ReadTopicID returns the topic id in a partition's partition.metadata file. The id is zero if the
// file is missing or cannot be decoded.
func ReadTopicID(fsys vfs.FS, dir string) ([16]byte, error) {
	return inspectFile(fsys, filepath.Join(dir, PartitionMetadataFile), DecodePartitionMetadata)
}

// WriteTopicID replaces a partition's partition.metadata file, and syncs it and its directory.
func WriteTopicID(fsys vfs.FS, dir string, id [16]byte) error {
	return vfs.ReplaceFile(fsys, filepath.Join(dir, PartitionMetadataFile), EncodePartitionMetadata(id), vfs.Synced)
}

// SizeOf returns the total size of the files in dir, not counting subdirectories.
func SizeOf(fsys vfs.FS, dir string) (bytes int64, err error) {
	names, err := fsys.ReadDir(dir)
	for _, e := range names {
		if info, err := e.Info(); err == nil && !e.IsDir() {
			bytes += info.Size()
		}
	}
	return bytes, err
}
