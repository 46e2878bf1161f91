//go:build !unix

package tocontrollers

import (
	"io/fs"
	"os"
)

// otherOwner always returns false, because on these systems new files inherit the permissions of
// their directory.
func otherOwner(fs.FileInfo) (uid int, isOther bool) { return 0, false }

// checkWritable only checks that dir exists on this platform. If dir is not writable, the migration
// from ZooKeeper to controllers fails at its first step, before it has changed the cluster.
func checkWritable(dir string) error {
	_, err := os.Stat(dir)
	return err
}
