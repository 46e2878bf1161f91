package vfs

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

// Nobody else can read a private file, also not through a descriptor that was opened while its name was that of a public one.
func TestPrivateFileCannotBeReadByOthers(t *testing.T) {
	name := filepath.Join(t.TempDir(), "secret")
	early, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer early.Close()
	f, err := CreatePrivate(OS{}, name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte("password"), 0); err != nil {
		t.Fatal(err)
	}
	if seen, err := io.ReadAll(early); err != nil || len(seen) > 0 {
		t.Errorf("the earlier descriptor reads %q, %v; want nothing", seen, err)
	}
	if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o600 || info.Size() != 8 {
		t.Errorf("got the file %+v, %v; want 8 bytes with mode 0600", info, err)
	}
}
