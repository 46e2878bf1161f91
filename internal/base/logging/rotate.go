package logging

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
)

// Rotate renames a file to NAME.1, and each older one to the next number. What would get a number above oldFiles is replaced.
func Rotate(path string, oldFiles int) error {
	path, err := filepath.EvalSymlinks(path) // a link stays where it is
	if err != nil {
		return err
	}
	numbered := func(n int) string {
		if n == 0 {
			return path
		}
		return path + "." + strconv.Itoa(n)
	}
	// Renaming ends at the first free number. So a rotation that fails again and again does not push the old files out.
	free := 1
	for ; free < oldFiles; free++ {
		if _, err := os.Lstat(numbered(free)); errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	for n := free; n > 0; n-- {
		if err := os.Rename(numbered(n-1), numbered(n)); err != nil {
			return err
		}
	}
	return nil
}
