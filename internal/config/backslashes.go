package config

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"gregor/internal/base/properties"
)

// Java reads log.dirs=C:\kafka\logs as C:kafkalogs, and so does this package. A properties file is
// refused if a path in it loses its backslashes. The exception is a server that already has data
// under the mangled name. It must still start, so it only logs a warning.

// ErrBackslashes is returned if the backslashes of a path in a properties file would be parsed as
// escapes.
var ErrBackslashes = errors.New("a single backslash is an escape character in a properties file")

const backslashAdvice = `write paths with slashes (C:/kafka/logs), or double each backslash (C:\\kafka\\logs)`

// pathKeys matches the names of settings whose values are paths. It covers brokers, ZooKeeper,
// clients and plugins. It looks only at the end of a name, so any prefix is allowed.
var pathKeys = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)(dirs?|directory|location|files?|paths?|keytab|keystore|truststore|\.(conf|login\.config|root|cmd))$`)
})

// innerPaths matches a file path that is only part of a setting's value: in a reference to a config
// provider, in a file URL, or in a JAAS entry.
var innerPaths = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\$\{\w+\\?:([^}]+):[^:}]*\}|^file\\?:(.+)|(?:keyTab|ticketCache|\.location)\s*\\?=\s*\\?"(.*?)\\?"`)
})

// dataKeys are the settings that say where a server keeps its data.
func dataKeys() []string {
	return []string{"log.dirs", "log.dir", "metadata.log.dir", "dataDir", "dataLogDir"}
}

// damagedPath is a path in a properties file that is misread, because its backslashes are parsed as
// escapes.
type damagedPath struct {
	readAs string
	// problem describes the mistake. It never quotes the next line or the rest of the value, which
	// may contain a password.
	problem string
}

// checkBackslashes looks in a properties file for paths whose backslashes would be parsed as
// escapes. It skips the keys in overrides, which come from the command line. props contains the
// settings with the overrides applied.
func checkBackslashes(data []byte, props, overrides map[string]string) (warnings []Warning, _ error) {
	if bytes.IndexByte(data, '\\') < 0 {
		return nil, nil
	}
	written := properties.AsWritten(data)
	for _, key := range slices.Sorted(maps.Keys(written)) {
		if _, overridden := overrides[key]; overridden {
			continue
		}
		placesData := slices.Contains(dataKeys(), key) && (key != "log.dir" || props["log.dirs"] == "")
		for _, path := range damagedPaths(written[key]) {
			err := fmt.Errorf("line %d: %s: %s, because %w; %s", written[key].Line, key, path.problem, ErrBackslashes, backslashAdvice)
			switch {
			case hasContent(path.readAs):
				warnings = append(warnings, Warning{
					Key:     key,
					Message: err.Error() + ". The path is used as it is read, because it has data: move that when you correct it",
				})
			case !placesData && serverHasData(props):
				warnings = append(warnings, Warning{Key: key, Message: err.Error()})
			default:
				return nil, err
			}
		}
	}
	return warnings, nil
}

func damagedPaths(setting properties.Written) (damaged []damagedPath) {
	check := func(path string) {
		if properties.LosesBackslashes(path) {
			readAs := properties.Unescape(path)
			damaged = append(damaged, damagedPath{readAs, fmt.Sprintf("the path %s loses its backslashes and is read as %q", path, readAs)})
		}
	}
	isPath := pathKeys().MatchString(setting.Key)
	if setting.TakesNextLine && (isPath || strings.HasPrefix(setting.Text, "file:")) {
		for path := range strings.SplitSeq(properties.Unescape(setting.Text), ",") {
			damaged = append(damaged, damagedPath{path, "the path ends with a backslash and continues on the next line"})
		}
		return damaged
	}
	if isPath {
		for path := range strings.SplitSeq(setting.Text, ",") {
			check(trim(path))
		}
		return damaged
	}
	for _, match := range innerPaths().FindAllStringSubmatch(setting.Text, -1) {
		check(match[1] + match[2] + match[3])
		if inJAAS := properties.Unescape(match[3]); properties.LosesBackslashes(inJAAS) {
			problem := fmt.Sprintf("the path %s needs slashes: JAAS reads escapes too, and gets it as %s", match[3], inJAAS)
			damaged = append(damaged, damagedPath{properties.Unescape(inJAAS), problem})
		}
	}
	return damaged
}

func serverHasData(props map[string]string) bool {
	return slices.ContainsFunc(dataKeys(), func(key string) bool { return slices.ContainsFunc(strings.Split(props[key], ","), hasContent) })
}

// hasContent reports whether a path is a file, or a directory that is not empty.
func hasContent(path string) bool {
	entries, _ := os.ReadDir(trim(path)) // For a regular file this fails, and Stat decides.
	info, err := os.Stat(trim(path))
	return err == nil && (!info.IsDir() || len(entries) > 0)
}
