package logfile

import (
	"math"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
)

func TestInspectFindsTheHighestEpochAndProducerID(t *testing.T) {
	batch := func(offset int64, epoch int32, producer int64) []byte {
		b := record.NewBuilder(record.BuilderOptions{BaseOffset: offset, LeaderEpoch: epoch, Producer: &record.Producer{ID: producer}})
		b.Append(1, nil, []byte("record"))
		return b.Build()
	}
	for name, c := range map[string]struct {
		inSnapshot, inSegment, want int64
	}{
		"in the snapshot": {900, 7, 901},
		"after it":        {7, 900, 901},
		"forged":          {7, math.MaxInt64 - 1, 8},
	} {
		disk := vfstest.NewMem(nil)
		if err := disk.MkdirAll("/t-0"); err != nil {
			t.Fatal(err)
		}
		for file, content := range map[string][]byte{
			SegmentPath("/t-0", 4, LogSuffix):      batch(4, 1, 1),
			SegmentPath("/t-0", 5, SnapshotSuffix): EncodeSnapshot([]SnapshotEntry{{ProducerID: c.inSnapshot}}),
			SegmentPath("/t-0", 5, LogSuffix):      append(batch(5, 6, c.inSegment), "torn"...),
			SegmentPath("/t-0", 6, SnapshotSuffix): []byte("damaged"),
			"/t-0/" + EpochCheckpointFile:          EncodeEpochCheckpoint([]EpochStart{{2, 5}}),
			"/t-0/" + PartitionMetadataFile:        EncodePartitionMetadata([16]byte{1}),
		} {
			if err := vfs.WriteFile(disk, file, content, vfs.Unsynced); err != nil {
				t.Fatal(err)
			}
		}
		got, err := Inspect(disk, "/t-0")
		if err != nil || got.NextProducerID != c.want || got.LatestEpoch != 6 || got.EndOffset != 6 || got.TopicID != [16]byte{1} {
			t.Errorf("%s: got %+v, %v; want producer id %d, epoch 6 and end 6", name, got, err, c.want)
		}
	}
}
