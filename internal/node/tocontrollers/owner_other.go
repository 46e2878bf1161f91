//go:build !unix

package tocontrollers

import (
	"io/fs"
	"os"
)

// otherOwner always returns false, because on these systems new files inherit the permissions of
// their directory.
func otherOwner(fs.FileInfo) (uid int, isOther bool) { return 0, false }

// checkWritable only checks that dir exists. Missing permissions fail the first step of the move,
// before the cluster is changed.
func checkWritable(dir string) error {
	_, err := os.Stat(dir)
	return err
}
