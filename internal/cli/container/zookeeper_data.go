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

	"gregor/internal/cli/container/images"
)

// placeData sets dataDir and dataLogDir.
func (z *ZooKeeper) placeData() (err error) {
	places, logOf := z.dataPlaces()
	dir, log := z.Properties["dataDir"], z.Properties["dataLogDir"]
	// Some images ignore the variables for the directories, so the data may be in another place.
	if dir == "" || z.variables["dataDir"] != "" {
		if dir, err = z.chooseDir(places); err != nil {
			return err
		}
		if log, err = z.chooseLogDir(dir, log, logOf[dir]); err != nil {
			return err
		}
	}
	log = cmp.Or(log, dir)
	z.Properties["dataDir"], z.Properties["dataLogDir"] = z.path(dir), z.path(log)
	if z.Ensemble != nil {
		if err := z.checkEnsembleData(dir, log); err != nil || !z.Ensemble.IsFirst {
			return err
		}
	}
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
		p.fallback, p.spare = given, p.fallback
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
	for _, dir := range candidates {
		if dir != "" && z.mounts.of(dir).kind == lastingVolume {
			return dir, z.checkWritable(dir)
		}
	}
	return dataDir, nil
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

// checkEnsembleData refuses data that serving from the first member alone could lose.
func (z *ZooKeeper) checkEnsembleData(dir, log string) error {
	switch {
	case z.hasFile(dir, "currentEpoch"):
		return fmt.Errorf("%s has the data of a member of Apache ZooKeeper's ensemble, which may lack changes that the others have; "+
			"gregor's server does not replicate, so keep the old image for these services", dir)
	case !z.Ensemble.IsFirst && (z.hasFile(dir, "snapshot.") || z.hasFile(log, "log.")):
		return fmt.Errorf("%s has data, but only the member with the lowest id serves its data; give this server that id", dir)
	}
	return nil
}
