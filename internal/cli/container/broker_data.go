package container

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
	"gregor/internal/storage/log/logfile"
)

// placeData sets log.dirs unless the user has set it. apacheDir is the default of Apache's image.
func (b *Broker) placeData(apacheDir string, isBitnami bool) error {
	places := b.dataPlaces(apacheDir, isBitnami)
	dirs := properties.List(cmp.Or(b.Properties["log.dirs"], b.Properties["log.dir"]))
	if len(dirs) == 0 || b.wouldLeaveData(dirs, places) {
		dir, err := b.chooseDir(places)
		if err != nil {
			return err
		}
		if len(dirs) > 0 {
			b.warn(b.file, "the log directories of this file are empty, so the broker keeps using its data in "+dir)
		}
		dirs = []string{dir}
		b.Properties["log.dirs"] = b.path(dir)
	}
	for _, dir := range append(dirs, properties.List(b.Properties["metadata.log.dir"])...) {
		b.warnWithoutVolume(dir, places)
	}
	return nil
}

func (b *Broker) dataPlaces(apacheDir string, isBitnami bool) dataPlaces {
	// If several directories have data, this order finds the one that releases before 0.4.0 use.
	p := dataPlaces{own: []string{apacheDir, images.Volume, images.BitnamiDataDir}, fallback: apacheDir, spare: images.Volume}
	if isBitnami {
		p.own = []string{images.BitnamiDataDir}
		p.others = []string{apacheDir, images.Volume}
		p.fallback = images.BitnamiDataDir
	}
	p.hasData = b.isFormatted
	wurstmeisterDir := b.wurstmeisterDir()
	if b.Properties["zookeeper.connect"] != "" && b.Properties["process.roles"] == "" {
		// Brokers and ZooKeeper must lose their data together or not at all. All images of
		// ZooKeeper keep theirs when Compose replaces a container, and so does this directory.
		p.fallback, p.spare = images.Volume, p.fallback
		if !isBitnami && b.mayBeForWurstmeister() {
			p.own = append(p.own, wurstmeisterDir)
		}
	}
	for _, image := range images.Of(images.Broker) {
		for _, dirs := range image.Data {
			p.others = append(p.others, strings.Replace(dirs.Path, images.WurstmeisterDir, wurstmeisterDir, 1))
		}
	}
	return p
}

func (c *Container) isFormatted(dir string) bool {
	return tool.MayExist(filepath.Join(c.path(dir), logfile.MetaPropertiesFile))
}

// wouldLeaveData reports whether a mounted file names empty log directories, while a default
// directory has data. Releases before 0.4.0 did not read most such files, and have written there.
func (b *Broker) wouldLeaveData(dirs []string, p dataPlaces) bool {
	isFromFile := b.variables["log.dirs"] == "" && (b.variables["log.dir"] == "" || b.Properties["log.dirs"] != "")
	if !isFromFile || isBelow(b.file, images.MountedDir) {
		return false
	}
	return !slices.ContainsFunc(dirs, p.hasData) && len(p.withData()) > 0
}
