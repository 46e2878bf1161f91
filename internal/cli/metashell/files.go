package metashell

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	"gregor/internal/storage/log/logfile"
)

// zookeeperCopy is the file in a log directory that holds the metadata of a cluster on ZooKeeper.
const zookeeperCopy = "gregor-metadata.checkpoint"

// logFile is a segment or a snapshot of the metadata log. offset is a segment's base offset, or the
// first offset after a snapshot.
type logFile struct {
	path   string
	offset int64
	epoch  int32 // set only for snapshots
}

// load reads the metadata at a path that the user has named.
func load(ctx context.Context, path string, warnings io.Writer) (state, error) {
	r := newReplay(warnings)
	if err := r.readPath(ctx, metadataIn(path)); err != nil {
		return state{}, err
	}
	loaded := r.state()
	if len(loaded.image.Features()) == 0 {
		return state{},
			fmt.Errorf(
				"%s has no metadata of a cluster. Give --snapshot the directory %s of a node that has run, or a .checkpoint or .log file in it.",
				path, logfile.MetadataTopicDir)
	}
	return loaded, nil
}

// metadataIn returns the path of the metadata log or snapshot, if path is a log directory that
// contains one. Otherwise it returns path.
func metadataIn(path string) string {
	for _, name := range []string{logfile.MetadataTopicDir, zookeeperCopy} {
		inside := filepath.Join(path, name)
		if _, err := os.Stat(inside); err == nil {
			return inside
		}
	}
	return path
}

func (r *replay) readPath(ctx context.Context, path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return r.readLog(ctx, path, math.MaxInt64)
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file. Copy the data into a file, and give --snapshot that.", path)
	}
	// A later segment contains only changes, so the preceding snapshot and segments are needed too.
	if segment, ok := asSegment(path); ok && segment.offset > 0 {
		return r.readLog(ctx, filepath.Dir(path), segment.offset)
	}
	return r.readFile(ctx, path)
}

// readLog replays a metadata log, and stops after the segment that contains offset. It starts from
// the newest snapshot that does not reach past that segment.
func (r *replay) readLog(ctx context.Context, dir string, offset int64) error {
	snapshots, segments, err := listLog(dir)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(segments, func(s logFile) bool { return s.offset > offset }); i >= 0 {
		end := segments[i].offset
		segments = segments[:i]
		snapshots = slices.DeleteFunc(snapshots, func(s logFile) bool { return s.offset > end })
	}
	if len(snapshots) > 0 {
		newest := snapshots[len(snapshots)-1]
		if err := r.readFile(ctx, newest.path); err != nil {
			return err
		}
		r.continueAfter(newest)
	}
	for i, segment := range segments {
		if i+1 < len(segments) && segments[i+1].offset <= r.next {
			continue
		}
		if err := r.readFile(ctx, segment.path); err != nil {
			return err
		}
	}
	return nil
}

// listLog returns the files of a metadata log, oldest first. It omits the bootstrap snapshot at
// offset 0, because the first active controller has copied that snapshot's records into the log.
func listLog(dir string) (snapshots, segments []logFile, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if segment, ok := asSegment(path); ok {
			segments = append(segments, segment)
		}
		if snapshot, ok := asSnapshot(path); ok && snapshot.offset > 0 {
			snapshots = append(snapshots, snapshot)
		}
	}
	return snapshots, segments, err
}

func asSegment(path string) (logFile, bool) {
	const form = "%020d.log"
	f := logFile{path: path}
	_, err := fmt.Sscanf(filepath.Base(path), form, &f.offset)
	return f, err == nil && filepath.Base(path) == fmt.Sprintf(form, f.offset)
}

func asSnapshot(path string) (logFile, bool) {
	const form = "%020d-%010d.checkpoint"
	f := logFile{path: path}
	_, err := fmt.Sscanf(filepath.Base(path), form, &f.offset, &f.epoch)
	return f, err == nil && filepath.Base(path) == fmt.Sprintf(form, f.offset, f.epoch)
}
