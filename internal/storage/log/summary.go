package log

import (
	"errors"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

// summary is what a partition's directory holds, found without opening the log, which would change it.
type summary struct {
	start, end int64 // the base offset of the first segment, and the offset after the last batch that can be read
	lastEpoch  int32 // of that batch; -1 if there is none
	bytes      int64 // of the segments
}

func summarize(fsys vfs.FS, dir string) (summary, error) {
	s := summary{lastEpoch: -1}
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return s, err
	}
	var bases []int64
	for _, e := range names {
		if base, suffix, ok := parseSegmentName(e.Name()); ok && suffix == logSuffix {
			info, err := e.Info()
			if err != nil {
				return s, err
			}
			bases = append(bases, base)
			s.bytes += info.Size()
		}
	}
	if len(bases) == 0 {
		return s, nil
	}
	s.start, s.end = slices.Min(bases), slices.Max(bases)
	slices.Sort(bases)
	for _, base := range slices.Backward(bases) {
		end, epoch, err := lastBatchOf(fsys, segmentPath(dir, base, logSuffix))
		if err != nil || end >= 0 {
			s.end, s.lastEpoch = max(s.end, end), epoch
			return s, err
		}
	}
	return s, nil
}

// lastBatchOf returns the offset after the last batch of a file whose header can be read, and its leader epoch; -1, -1 if there
// is none.
func lastBatchOf(fsys vfs.FS, path string) (end int64, epoch int32, err error) {
	end, epoch = -1, -1
	_, err = eachHeaderOf(fsys, path, func(b record.Batch) error {
		end, epoch = b.NextOffset(), b.LeaderEpoch()
		return nil
	})
	return end, epoch, err
}

// readTopicID returns the topic id of a partition's directory; zero if it has none that can be decoded.
func readTopicID(fsys vfs.FS, dir string) ([16]byte, error) {
	path := filepath.Join(dir, partitionMetadataFile)
	b, err := readFile(fsys, path)
	var id [16]byte
	if err == nil {
		id, err = decodePartitionMetadata(path, b)
	}
	if isNotExist(err) || errors.Is(err, ErrCorrupt) {
		return [16]byte{}, nil
	}
	return id, err
}

// sizeOf returns the bytes of the files in a directory.
func sizeOf(fsys vfs.FS, dir string) (bytes int64, err error) {
	names, err := fsys.ReadDir(dir)
	for _, e := range names {
		if info, err := e.Info(); err == nil && !e.IsDir() {
			bytes += info.Size()
		}
	}
	return bytes, err
}
