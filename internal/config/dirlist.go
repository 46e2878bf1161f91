package config

import (
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"
)

// Kafka's settings cannot name a log directory whose path contains a comma or "${", or ends with a
// blank. gregor accepts a file URL for such a directory: file:///srv/Acme%2C%20Inc. An entry counts
// as a URL only if it contains a percent sign.

// SplitDirs returns the directories in the value of a setting such as log.dirs.
func SplitDirs(text string) []string {
	return slices.DeleteFunc(decodeDirs(splitList(text)), func(dir string) bool { return dir == "" })
}

// JoinDirs formats paths as a list for a setting such as log.dirs. It is the inverse of
// [SplitDirs].
//
// A path that the list cannot hold, such as one with a comma, becomes a file URL, and must be
// absolute. All other paths stay unchanged, because a broker compares cordoned.log.dirs with
// log.dirs as text.
func JoinDirs(dirs ...string) string {
	entries := make([]string, len(dirs))
	for i, dir := range dirs {
		entries[i] = dir
		if strings.Contains(dir, ",") || strings.Contains(dir, "${") || dir != strings.TrimSpace(trim(dir)) || !utf8.ValidString(dir) {
			entries[i] = FileURL(dir)
		}
	}
	return strings.Join(entries, ",")
}

func decodeDirs(entries []string) (dirs []string) {
	for _, entry := range entries {
		dirs = append(dirs, DecodeDir(entry))
	}
	return dirs
}

// DecodeDir returns the path for one entry of a list such as log.dirs. The entry may be a file URL.
func DecodeDir(entry string) string {
	if path, isURL := PathOfURL(entry); isURL && strings.Contains(entry, "%") {
		return path
	}
	return entry
}

// FileURL returns the file URL of an absolute path. It escapes commas, so the URL can be an element
// of a list.
func FileURL(path string) string {
	location := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/")}
	return strings.ReplaceAll(location.String(), ",", "%2C")
}

// PathOfURL is the opposite of [FileURL].
func PathOfURL(text string) (path string, ok bool) {
	escaped, ok := strings.CutPrefix(text, "file:///")
	path, err := url.PathUnescape(escaped)
	if filepath.VolumeName(path) == "" {
		path = "/" + path
	}
	return filepath.FromSlash(path), ok && err == nil
}
