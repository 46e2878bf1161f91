package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows"
)

// systemPath returns a path with the prefix \\?\, which makes Windows pass it to the file system
// unchanged. Without the prefix a name such as aux.events-0 is a device, and a path may have only
// 260 characters.
func systemPath(name string) string {
	if name == "" {
		return name
	}
	// If the last element of a path has a name such as "aux", filepath.Abs treats it as a Windows
	// device. Prevent that by appending a dummy element, which is removed again below.
	below, err := filepath.Abs(filepath.Join(name, "_"))
	if err != nil {
		return name // The caller's file operation will report the invalid path.
	}
	path := filepath.Dir(below)
	switch {
	case strings.HasPrefix(path, `\\?\`), strings.HasPrefix(path, `\\.\`):
		return path
	case strings.HasPrefix(path, `\\`):
		return `\\?\UNC` + path[1:]
	}
	return `\\?\` + path
}

// IsBadName reports whether err means that the file system does not allow a file name.
func IsBadName(err error) bool {
	return isOneOf(err, windows.ERROR_INVALID_NAME, windows.ERROR_BAD_PATHNAME, windows.ERROR_FILENAME_EXCED_RANGE, windows.ERROR_DIRECTORY)
}

// IsInUse reports whether an operation has failed because a file is open elsewhere, for example in
// a virus scanner or in another goroutine. That includes "access denied" from a rename. Windows
// returns that error if the target is open, or a file inside the renamed directory.
func IsInUse(err error) bool {
	_, isRename := errors.AsType[*os.LinkError](err)
	return isOneOf(err, windows.ERROR_SHARING_VIOLATION, windows.ERROR_DELETE_PENDING) ||
		isRename && errors.Is(err, windows.ERROR_ACCESS_DENIED)
}

func isOneOf(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}
