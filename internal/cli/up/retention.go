package up

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/jsonfile"
	"gregor/internal/base/vfs"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/config"
)

// An override of retention or compaction lasts until another one replaces it, because a start
// without it would delete the records that it has kept. A cluster has such overrides in its
// properties files. A single broker has no such file, and keeps them in retentionFile.

const (
	retentionFile    = "gregor-up.json"
	retentionVersion = 1
)

// savedRetention is the content of retentionFile.
type savedRetention struct {
	Version   int               `json:"version"`
	Overrides map[string]string `json:"overrides"`
}

// retentionOf returns the overrides that decide how long records are kept.
func retentionOf(overrides map[string]string) map[string]string {
	keys := append(config.BrokerCleanupKeys(), "log.cleaner.enable", "log.local.retention.ms", "log.local.retention.bytes",
		"log.message.timestamp.type", "offsets.retention.minutes", "deleted.topic.retention.ms")
	retention := maps.Clone(overrides)
	maps.DeleteFunc(retention, func(key, _ string) bool { return !slices.Contains(keys, key) })
	return retention
}

// replacedBy returns the settings that overrides replace. These include the same setting in other
// units, because an earlier log.retention.ms would win over a new log.retention.hours.
func replacedBy(overrides map[string]string) []string {
	keys := slices.Collect(maps.Keys(overrides))
	units := []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"}
	if slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(units, key) }) {
		return append(keys, units...)
	}
	return keys
}

// setRetention writes overrides of retention into the lasting part of a node's file.
func setRetention(n *clusterdir.Node, retention map[string]string) {
	n.Remove(replacedBy(retention)...)
	for _, key := range slices.Sorted(maps.Keys(retention)) {
		n.Set(key, retention[key])
	}
}

// recallRetention adds the overrides that earlier starts of a single broker have saved in dir.
func (s *start) recallRetention(dir string) error {
	path := filepath.Join(dir, retentionFile)
	var saved savedRetention
	err := jsonfile.Read(vfs.OS{}, path, retentionVersion, &saved)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot read the retention of earlier starts from %s: %w; delete the file, and give --override again", path, err)
	}
	replaced := replacedBy(s.overrides)
	var kept []string
	for _, key := range slices.Sorted(maps.Keys(saved.Overrides)) {
		if !slices.Contains(replaced, key) {
			s.overrides[key] = saved.Overrides[key]
			kept = append(kept, key+"="+saved.Overrides[key])
		}
	}
	if len(kept) > 0 {
		fmt.Fprintf(s.io.Out, "From an earlier start, until another --override replaces it: %s\n", strings.Join(kept, " "))
	}
	return nil
}

// saveRetention saves the overrides of a single broker in dir. The broker must have locked dir, so
// that a start that is refused changes nothing.
func (s *start) saveRetention(dir string) error {
	retention := retentionOf(s.overrides)
	if len(retention) == 0 {
		return nil
	}
	return jsonfile.Write(vfs.OS{}, filepath.Join(dir, retentionFile), savedRetention{retentionVersion, retention})
}
