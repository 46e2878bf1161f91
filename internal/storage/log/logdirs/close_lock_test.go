package logdirs

import (
	"errors"
	"testing"
	"testing/synctest"
)

func TestDirectoryOfAnOpenMetadataLogStaysLocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSteppedFixture(t)
		f.o.MetadataDir = "/b"
		d := f.open()
		closed := make(chan struct{})
		d.KeepMetadataDirLocked(closed)
		f.close(d)
		if _, err := Lock(f.o); !errors.Is(err, ErrLocked) {
			t.Errorf("a second start got %v, want ErrLocked", err)
		}
		close(closed)
		synctest.Wait()
		f.close(f.open())
	})
}
