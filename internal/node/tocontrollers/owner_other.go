//go:build !unix

package tocontrollers

import (
	"io/fs"
	"os"
)

// otherOwner always returns false, because on these systems new files inherit the permissions of
// their directory.
func otherOwner(fs.FileInfo) (uid int, isOther bool) { return 0, false }

// On this platform, checkWritable checks only that dir exists. That is safe: if dir is not
// writable, the migration from ZooKeeper to controllers fails before it has changed the cluster.
func checkWritable(dir string) error {
	_, err := os.Stat(dir)
	return err
}
