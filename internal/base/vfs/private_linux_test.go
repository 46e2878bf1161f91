package vfs_test

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
)

// Other users cannot read a file made by CreatePrivate. That holds even if they have already opened
// an earlier, world-readable file with the same name.
func TestPrivateFileCannotBeReadByOthers(t *testing.T) {
	name := filepath.Join(t.TempDir(), "secret")
	early, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer early.Close()
	f, err := vfs.CreatePrivate(vfs.OS{}, name)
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

func TestCreatePrivateLeavesTheTargetOfALinkAlone(t *testing.T) {
	for kind, link := range map[string]func(target, name string) error{"symbolic": os.Symlink, "hard": os.Link} {
		dir := t.TempDir()
		target, name := filepath.Join(dir, "other"), filepath.Join(dir, "secret")
		check(os.WriteFile(target, []byte("kept"), 0o644))
		check(link(target, name))
		f := must(vfs.CreatePrivate(vfs.OS{}, name))
		must(f.WriteAt([]byte("password"), 0))
		check(f.Close())
		wantEqual(t, "with a "+kind+" link", tree(vfs.OS{}, dir), "other=kept secret=password")
	}
}

func TestAPrivateAtomicFileIsNeverReadableByOthers(t *testing.T) {
	name := filepath.Join(t.TempDir(), "secret")
	check(os.WriteFile(name, nil, 0o644))
	check(os.WriteFile(name+vfs.TmpSuffix, nil, 0o644))
	f := must(vfs.CreateAtomic(vfs.OS{}, name, vfs.AtomicOptions{Private: true}))
	wantEqual(t, "the mode before Commit", must(os.Stat(name+vfs.TmpSuffix)).Mode(), 0o600)
	check(f.Commit())
	wantEqual(t, "the mode after Commit", must(os.Stat(name)).Mode(), 0o600)
}

func TestCreatePrivateFailsIfTheNewFileIsReplaced(t *testing.T) {
	dir := t.TempDir()
	public := filepath.Join(dir, "public")
	check(os.WriteFile(public, nil, 0o644))
	fsys := &vfs.Fault{FS: vfs.OS{}, Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpOpen {
			check(os.Rename(public, name))
		}
		return nil
	}}
	_, err := vfs.CreatePrivate(fsys, filepath.Join(dir, "secret"))
	wantError(t, "CreatePrivate", err, os.ErrExist)
}
