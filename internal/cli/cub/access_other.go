//go:build !unix

package cub

import "os"

// access knows only the owner's permission bits, because this system has no access(2).
func access(path string, bits uint32) error {
	info, err := os.Stat(path)
	if err == nil && uint32(info.Mode().Perm()>>6)&bits != bits {
		return os.ErrPermission
	}
	return err
}
