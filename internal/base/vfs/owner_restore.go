package vfs

import "errors"

// RestoreOwner puts the id of an earlier process back into a lock file that the caller holds and is about to release.
func RestoreOwner(fsys FS, name string, pid int) error {
	f, err := fsys.Reopen(name)
	if err != nil {
		return err
	}
	text := Owner{pid, ownerOf(f).BootID}.encode()
	_, err = f.WriteAt(text, 0)
	if err == nil {
		err = f.Truncate(int64(len(text)))
	}
	return errors.Join(err, f.Close())
}
