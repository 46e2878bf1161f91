package tree

import "strings"

// ValidPath reports whether a path is valid (ZooKeeper's PathUtils.validatePath): absolute, without
// empty names, "." and "..", without a slash at the end, and without null, control and some other
// characters. The root is valid.
func ValidPath(path string) bool {
	if path == "" || path[0] != '/' {
		return false
	}
	if path == "/" {
		return true
	}
	for rest, more := path[1:], true; more; {
		var name string
		name, rest, more = strings.Cut(rest, "/")
		if name == "" || name == "." || name == ".." {
			return false
		}
	}
	for _, c := range path {
		// These ranges also reject characters above U+FFFF, which Java sees as forbidden
		// surrogates, and invalid UTF-8, which decodes to U+FFFD.
		if c <= 0x1f || c >= 0x7f && c <= 0x9f || c >= 0xd800 && c <= 0xf8ff || c >= 0xfff0 {
			return false
		}
	}
	return true
}

// hasParent reports whether path is valid enough to look up its parent: it has a slash and no null
// byte. As in ZooKeeper, the full validation comes later, so that errors about a missing parent or
// permission take precedence.
func hasParent(path string) bool {
	return strings.IndexByte(path, '/') >= 0 && strings.IndexByte(path, 0) < 0
}
