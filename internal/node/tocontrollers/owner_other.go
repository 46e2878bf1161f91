//go:build !unix

package tocontrollers

import (
	"io/fs"
	"os"
)

// otherOwner finds none, because new files get the permissions of their directory here.
func otherOwner(fs.FileInfo) (uid int, isOther bool) { return 0, false }

// checkWritable finds only a missing directory. Other errors come from the first step, before the cluster is changed.
func checkWritable(dir string) error {
	_, err := os.Stat(dir)
	return err
}
