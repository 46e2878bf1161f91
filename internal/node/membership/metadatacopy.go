package membership

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
)

// MetadataCopyFile is the name of a snapshot of the cluster metadata, in Kafka's format. A broker
// in ZooKeeper mode keeps one in each log directory. Its contents differ in age:
//   - Topics, assignments, configurations, ACLs, users and quotas are a few seconds old at most.
//   - Leaders, ISRs, epochs and producer ids may be as old as the broker's last start.
const MetadataCopyFile = "gregor-metadata.checkpoint"

// ReadMetadataCopy returns the metadata in a MetadataCopyFile, or nil if there is no file at path.
// The image has the offset and the epoch at which the copy was taken.
func ReadMetadataCopy(fsys vfs.FS, path, clusterID string) (*metadata.Image, error) {
	snapshot, err := metalog.ReadSnapshotFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	delta := metadata.NewDelta(metadata.NewImage(clusterID))
	for value, err := range snapshot.Values {
		if err != nil {
			return nil, err
		}
		r, err := metadata.Parse(value)
		if err == nil {
			err = delta.Apply(r.Record)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return delta.Image(snapshot.LastOffset, snapshot.Epoch), nil
}

// WriteMetadataCopy replaces the MetadataCopyFile in dir, atomically and durably. The file is
// readable only by its owner, because it contains the users' credentials.
func WriteMetadataCopy(fsys vfs.FS, dir string, image *metadata.Image, nowMs int64) error {
	return metalog.WriteSnapshotFile(fsys, filepath.Join(dir, MetadataCopyFile), journal.Snapshot{
		LastOffset: image.Offset(), Epoch: image.Epoch(), TimestampMs: nowMs,
		Values: func(yield func([]byte, error) bool) {
			for r := range image.Records() {
				if !yield(r.Append(nil), nil) {
					return
				}
			}
		},
	})
}
