package config

import (
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"
)

// Kafka cannot name a log directory whose path has a comma or a ${, or ends with a blank. Here such a directory is written as a file
// URL: file:///srv/Acme%2C%20Inc. An entry without a percent sign is never taken for a URL.

// SplitDirs returns the directories in the value of a setting such as log.dirs.
func SplitDirs(text string) []string {
	return slices.DeleteFunc(decodeDirs(splitList(text)), func(dir string) bool { return dir == "" })
}

// JoinDirs is the opposite of [SplitDirs]. It writes a URL only for a path that needs one, which must be absolute. Other paths stay as
// they are, because a broker compares cordoned.log.dirs with log.dirs by their spelling.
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

// DecodeDir returns the directory that one entry names.
func DecodeDir(entry string) string {
	if path, isURL := PathOfURL(entry); isURL && strings.Contains(entry, "%") {
		return path
	}
	return entry
}

// FileURL returns the URL of an absolute path. It has no comma.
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
