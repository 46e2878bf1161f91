package membership

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

// imageOf builds a metadata image at the given offset from the records.
func imageOf(offset int64, records ...metadata.Record) *metadata.Image {
	delta := metadata.NewDelta(metadata.NewImage("ours"))
	version := &metadata.FeatureLevelRecord{Name: metadata.MetadataVersionFeature, FeatureLevel: metadata.MaxMetadataVersion}
	for _, r := range append([]metadata.Record{version}, records...) {
		if err := delta.Apply(r); err != nil {
			panic(err)
		}
	}
	return delta.Image(offset, 3)
}

func TestNodeStateIsReadAsItWasWritten(t *testing.T) {
	disk := vfstest.NewMem(time.Now)
	kit.Must(t, disk.MkdirAll("/a"))
	if m, err := ReadNodeState(disk, "/a"); m != nil || err != nil {
		t.Fatalf("got %+v, %v from a directory without the file, want nothing", m, err)
	}
	want := &NodeState{
		Version: 1, Sequence: 4, ClusterID: "ours", NodeID: 2, DirectoryID: ID{1},
		Directories: []KnownDirectory{{ID{1}, "/a", true, KnownRegistration{7, ID{3}}}},
		Voter:       true, Voters: []KnownVoter{{2, "b:9093"}},
		Seen: journal.Mark{Offset: 9, Epoch: 1, TimestampMs: 5}, Registration: KnownRegistration{7, ID{3}},
	}
	kit.Must(t, WriteNodeState(disk, "/a", want))
	if got, err := ReadNodeState(disk, "/a"); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

func TestInvalidNodeStateIsReportedAsDamaged(t *testing.T) {
	tooLarge := strings.Repeat("?", maxNodeStateBytes+1)
	for _, text := range []string{
		"", tooLarge, "{", "{}", `{"version":2,"clusterId":"c"}`, `{"version":1}`, `{"version":1,"clusterId":"c","directoryId":"?"}`,
	} {
		disk := vfstest.NewMem(time.Now)
		kit.Must(t, disk.MkdirAll("/a"))
		kit.Must(t, vfs.WriteFile(disk, "/a/"+NodeStateFile, []byte(text), vfs.Unsynced))
		if m, err := ReadNodeState(disk, "/a"); m != nil || !errors.Is(err, ErrDamagedNodeState) {
			t.Errorf("got %+v, %v for %.80q, want ErrDamagedNodeState", m, err, text)
		}
	}
}

func TestMetadataCopyKeepsTopicsAndOffsetFromOtherUsers(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, MetadataCopyFile)
	if image, err := ReadMetadataCopy(vfs.OS{}, path, "ours"); image != nil || err != nil {
		t.Fatalf("got %v, %v without a file, want nothing", image, err)
	}
	kit.Must(t, WriteMetadataCopy(vfs.OS{}, dir, imageOf(41, &metadata.TopicRecord{Name: "orders", TopicID: metadata.UUID{9}}), 5))
	image, err := ReadMetadataCopy(vfs.OS{}, path, "ours")
	kit.Must(t, err)
	if image.Offset() != 41 || image.Epoch() != 3 || image.Topic("orders") == nil {
		t.Errorf("got offset %d, epoch %d, topic %v, want 41, 3 and orders", image.Offset(), image.Epoch(), image.Topic("orders"))
	}
	info, err := os.Stat(path)
	kit.Must(t, err)
	if runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("got mode %v, want that only the owner has access", info.Mode())
	}
}
