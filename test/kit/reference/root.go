package reference

import (
	"os"
	"path/filepath"
	"runtime"
)

// Root is the directory of the repository.
func Root() string {
	if _, file, _, _ := runtime.Caller(0); filepath.IsAbs(file) {
		return filepath.Join(filepath.Dir(file), "..", "..", "..")
	}
	return rootAtStart // with -trimpath the program does not know where its sources are
}

// rootAtStart is the directory with go.mod at or above the working directory, which tests change
// later.
var rootAtStart = func() string {
	dir, err := os.Getwd()
	for err == nil && dir != filepath.Dir(dir) {
		if _, missing := os.Stat(filepath.Join(dir, "go.mod")); missing == nil {
			return dir
		}
		dir = filepath.Dir(dir)
	}
	return "."
}()
