package membership

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"
)

func TestSurveyFindsPartitionsAndCreatesNothing(t *testing.T) {
	disk := vfstest.NewMem(time.Now)
	kit.Must(t, logfile.Format(disk, "/used", "ours", 1))
	for path, text := range map[string]string{
		"/used/orders-0/00000000000000000000.log": "", "/used/orders-1/x": "", "/used/gone-0.00-delete/x": "",
		"/used/.kafka_cleanshutdown": `{"version":0,"brokerEpoch":7}`, "/used/.lock": "42\nboot\n", "/used/" + NodeStateFile: "{",
		"/shared/holidays-2024/photo.jpg": "",
		"/dead/meta.properties/x":         "",
	} {
		kit.Must(t, disk.MkdirAll(filepath.Dir(path)))
		kit.Must(t, vfs.WriteFile(disk, path, []byte(text), vfs.Unsynced))
	}
	disks := SurveyDisks(disk, values(t, map[string]string{"log.dirs": "/used,/shared,/dead", "metadata.log.dir": "/new"}))
	used, shared, dead, absent := disks[0], disks[1], disks[2], disks[3]
	if !slices.Equal(used.Topics, []string{"orders"}) || !used.CleanStop || used.CleanStopEpoch != 7 ||
		used.LockedBy != 42 || used.StateErr == nil || used.ForMetadata {
		t.Errorf("got %+v, want topic orders, a clean stop at 7, process 42 and a damaged node state", used)
	}
	if !shared.isEmpty() || dead.Err == nil || !absent.isEmpty() || !absent.ForMetadata || absent.ForLogs {
		t.Errorf("got %+v, want an empty directory, an unreadable one, and an empty one for the metadata", disks[1:])
	}
	if _, err := disk.Stat("/new"); err == nil {
		t.Error("the survey has created a directory")
	}
}
