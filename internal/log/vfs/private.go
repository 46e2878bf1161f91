package vfs

import "os"

// MakePrivate lets only its owner read and write a file. It does nothing to a file that the operating system does not have.
func MakePrivate(f File) error {
	if _, ofSystem := f.Fd(); !ofSystem {
		return nil
	}
	return os.Chmod(f.Name(), 0o600)
}
