package up

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/tiered/owner"
	"gregor/test/kit"
)

func TestCopiedDataMayOwnTheStoreBesideItUnlessThatIsALink(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	prepared(t, dir, "--brokers=2", "--tiered")
	if _, err := os.Stat(filepath.Join(dir+"-tiered", owner.AnyDirectoriesName)); err != nil {
		t.Error(err)
	}
	kit.SkipOnWindows(t, "symbolic links need privileges")
	link := filepath.Join(t.TempDir(), "link")
	if err := errors.Join(os.Symlink(dir+"-tiered", link), createPrivateStore(link)); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(link, owner.AnyDirectoriesName)); err == nil {
		t.Error("copied data may own a store that it shares through a link")
	}
}
