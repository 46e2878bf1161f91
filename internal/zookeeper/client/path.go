package client

import (
	"errors"
	"fmt"
	"unicode/utf16"
)

// CheckPath returns an error if path is not a valid znode path. The messages match
// PathUtils.validatePath of the Java client, so their positions count UTF-16 code units.
func CheckPath(path string) error {
	switch {
	case path == "":
		return errors.New("Path length must be > 0") //nolint:staticcheck // the same text as in ZooKeeper
	case path[0] != '/':
		return errors.New("Path must start with / character") //nolint:staticcheck // the same text as in ZooKeeper
	case path == "/":
		return nil
	case path[len(path)-1] == '/':
		return errors.New("Path must not end with / character") //nolint:staticcheck // the same text as in ZooKeeper
	}
	units := utf16.Encode([]rune(path))
	ends := func(i int) bool { return i == len(units) || units[i] == '/' }
	for i := 1; i < len(units); i++ {
		reason := ""
		u := units[i]
		switch {
		case u == 0:
			reason = "null character not allowed"
		case u == '/' && units[i-1] == '/':
			reason = "empty node name specified"
		case u == '.' && units[i-1] == '.' && units[i-2] == '/' && ends(i+1), u == '.' && units[i-1] == '/' && ends(i+1):
			reason = "relative paths not allowed"
		case u <= 0x1f || u >= 0x7f && u <= 0x9f || u >= 0xd800 && u <= 0xf8ff || u >= 0xfff0:
			reason = "invalid character"
		}
		if reason != "" {
			//nolint:staticcheck // the same text as in ZooKeeper
			return fmt.Errorf("Invalid path string \"%s\" caused by %s @%d", path, reason, i)
		}
	}
	return nil
}
