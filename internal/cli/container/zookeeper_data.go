package container

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
)

// logIsHereFile, in the directory of the snapshots, says that the transaction log is there too.
const logIsHereFile = "gregor-log-is-here"

// placeData sets dataDir and dataLogDir. The directories in the settings are only the first
// candidates, because Confluent's and Bitnami's images ignore the variables for them.
func (z *ZooKeeper) placeData() error {
	places, logOf := z.dataPlaces()
	dir, err := z.chooseDir(places)
	if err != nil {
		return err
	}
	log, err := z.chooseLogDir(dir, z.Properties["dataLogDir"], logOf[dir])
	if err != nil {
		return err
	}
	z.Properties["dataDir"], z.Properties["dataLogDir"] = z.path(dir), z.path(log)
	for _, dir := range slices.Compact([]string{dir, log}) {
		z.warnWithoutVolume(dir, places)
	}
	return nil
}

// dataPlaces also returns the usual directory of the transaction log for each place.
func (z *ZooKeeper) dataPlaces() (p dataPlaces, logOf map[string]string) {
	logOf = map[string]string{}
	p = dataPlaces{fallback: images.Volume + "/zookeeper", spare: "/tmp/zookeeper"}
	if given := z.Properties["dataDir"]; given != "" {
		p.own = []string{given}
		if z.mounts.of(images.Volume).kind == noVolume {
			p.fallback, p.spare = given, p.fallback
		}
	}
	all := images.Of(images.ZooKeeper)
	signed := slices.IndexFunc(all, func(image *images.Image) bool { return z.signOf(image) != "" })
	for i, image := range all {
		for _, dirs := range image.Data {
			logOf[dirs.Path] = dirs.Log
			if i == signed || signed < 0 {
				p.own = append(p.own, dirs.Path)
			}
			p.others = append(p.others, dirs.Path)
		}
	}
	// ZooKeeper 3.4 writes no snapshot at its first start, so the log may be all of the data.
	p.hasData = func(dir string) bool {
		return z.hasFile(dir, "snapshot.") || z.hasFile(dir, "log.") || z.hasFile(logOf[dir], "log.")
	}
	return p, logOf
}

// chooseLogDir returns the directory of the transaction log. A log that exists stays where it is.
// A new log gets a directory of its own only on a lasting volume: many users mount only the
// directory of the snapshots, which lacks the newest changes.
func (z *ZooKeeper) chooseLogDir(dataDir string, candidates ...string) (string, error) {
	for _, dir := range append(candidates, dataDir) {
		if z.hasFile(dir, "log.") {
			return dir, z.checkWritable(dir)
		}
	}
	marker := filepath.Join(z.path(dataDir), logIsHereFile)
	for _, dir := range candidates {
		if dir != "" && z.mounts.of(dir).kind == lastingVolume {
			return dir, errors.Join(z.checkWritable(dir), os.RemoveAll(marker))
		}
	}
	usual := cmp.Or(candidates...)
	if usual == "" || usual == dataDir {
		return dataDir, nil
	}
	// Snapshots without a log are either those of a server that was never used, or their log is on
	// a volume that is not mounted. Serving the latter would take acknowledged changes back.
	if z.hasFile(dataDir, "snapshot.") && !tool.MayExist(marker) {
		return "", fmt.Errorf("%s has snapshots, but their log with the newest changes is not in %s. Mount its volume there; it may "+
			"be one without a name in `docker volume ls`. To go on without those changes, create the file %s", dataDir, usual, marker)
	}
	if err := os.MkdirAll(filepath.Dir(marker), 0o755); err != nil || tool.MayExist(marker) {
		return dataDir, err
	}
	return dataDir, vfs.ReplaceFile(vfs.OS{}, marker, nil, vfs.Synced)
}

// hasFile reports whether a directory of ZooKeeper has a file with a prefix, or may hide one.
func (z *ZooKeeper) hasFile(dir, prefix string) bool {
	if dir == "" {
		return false
	}
	entries, err := os.ReadDir(filepath.Join(z.path(dir), "version-2"))
	return errors.Is(err, fs.ErrPermission) ||
		slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), prefix) })
}
