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
