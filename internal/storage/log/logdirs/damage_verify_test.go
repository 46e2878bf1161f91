package logdirs

import (
	"fmt"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

func TestStoredMarkOfAnIntactSegmentIsDropped(t *testing.T) {
	f := newDirsFixture(t)
	d := f.open()
	l := f.create(d, "t", 0)
	put(t, l, "x")
	f.close(d)
	mark := l.Dir() + "/" + logfile.DamagedFile
	if err := vfs.WriteFile(f.disk, mark, []byte("0\n"), vfs.Unsynced); err != nil {
		t.Fatal(err)
	}
	d = f.open()
	if got, err := logtest.Values(d.Get("t", 0), 0); len(got) != 1 {
		t.Errorf("got %v and the error %v, want the record", got, err)
	}
	kit.Eventually(t, func() error {
		if vfs.Exists(f.disk, mark) {
			return fmt.Errorf("%s is still there", mark)
		}
		return nil
	})
	f.close(d)
}
