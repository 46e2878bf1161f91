package logging

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
)

// Rotate renames the file at path to path.1, after it has renamed path.1 to path.2, and so on. It
// keeps at most oldFiles numbered files, and overwrites the oldest.
func Rotate(path string, oldFiles int) error {
	path, err := filepath.EvalSymlinks(path) // Rotate the target of a link, not the link.
	if err != nil {
		return err
	}
	numbered := func(n int) string {
		if n == 0 {
			return path
		}
		return path + "." + strconv.Itoa(n)
	}
	// Shift the old files only up to the first unused number. Otherwise a rotation that keeps
	// failing would overwrite one old file after another.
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
