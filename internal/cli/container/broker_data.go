package container

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/base/vfs"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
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
			b.warn(b.file, "the log directories of this file are empty, so the broker keeps its data in "+dir)
		}
		dirs = []string{dir}
		b.Properties["log.dirs"] = b.path(dir)
	}
	b.TemporaryData = !slices.ContainsFunc(dirs, func(dir string) bool { return !b.mountOf(dir).isOwnLayer })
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
	p.hasData = func(dir string) bool {
		// A directory that cannot be read may hide data, unless it is that of an unrelated image.
		_, err := os.Stat(filepath.Join(b.path(dir), logfile.MetaPropertiesFile))
		return err == nil || slices.Contains(p.own, dir) && errors.Is(err, fs.ErrPermission) || dir == images.Volume && b.isFormatted(dir)
	}
	if b.Properties["zookeeper.connect"] != "" && b.Properties["process.roles"] == "" {
		// Brokers and ZooKeeper must lose their data together or not at all. All images of
		// ZooKeeper keep theirs when Compose replaces a container, and so does this directory.
		p.fallback, p.spare = images.Volume, p.fallback
	}
	for _, image := range images.Of(images.Broker) {
		for _, dirs := range image.Data {
			dir := b.dirOfHost(dirs.Path)
			p.others = append(p.others, dir)
			if image == images.WurstmeisterKafka && !isBitnami && b.mayBeForWurstmeister() {
				p.own = append(p.own, dir)
			}
		}
	}
	return p
}

func (c *Container) isFormatted(dir string) bool {
	return tool.MayExist(filepath.Join(c.path(dir), logfile.MetaPropertiesFile))
}

// wouldLeaveData reports whether a mounted file names empty log directories, while a default
// directory has data or the only volume. Releases before 0.4.0 did not read most such files, and
// the images of Confluent and wurstmeister override their directories.
func (b *Broker) wouldLeaveData(dirs []string, p dataPlaces) bool {
	isFromFile := b.variables["log.dirs"] == "" && (b.variables["log.dir"] == "" || b.Properties["log.dirs"] != "")
	if !isFromFile || b.file == "" || isBelow(b.file, images.MountedDir) {
		return false
	}
	lasts := func(dir string) bool { return b.mounts.of(dir).kind == lastingVolume }
	missesVolume := !slices.ContainsFunc(dirs, lasts) && slices.ContainsFunc(p.own, lasts)
	return !slices.ContainsFunc(dirs, b.isFormatted) && (len(p.withData()) > 0 || missesVolume)
}

// dirOfHost resolves a directory in whose name a * stands for the host name.
//
// Each new container may get another host name, which would leave the data behind. So the directory
// of a former container is taken over, if it is the only one that can be this broker's. Several
// brokers may share the volume, so that directory must not be in use, and must have this broker's
// id. Without an id, it must have a name that Docker has made up, which no container gets again.
func (b *Broker) dirOfHost(pattern string) string {
	own := strings.Replace(pattern, "*", b.env["HOSTNAME"], 1)
	if own == pattern || b.isFormatted(own) || b.variables["log.dirs"] != "" {
		return own
	}
	id := cmp.Or(b.Properties["broker.id"], b.Properties["node.id"], "-1")
	former, _ := filepath.Glob(b.path(pattern))
	former = slices.DeleteFunc(former, func(dir string) bool {
		meta, err := config.ReadProperties(filepath.Join(dir, logfile.MetaPropertiesFile))
		isOfOtherBroker := id != "-1" && id != cmp.Or(meta["broker.id"], meta["node.id"])
		return err != nil || isOfOtherBroker || vfs.CheckUnlocked(vfs.OS{}, filepath.Join(dir, logfile.LockFile)) != nil
	})
	if len(former) == 1 && (id != "-1" || regexp.MustCompile(`-[0-9a-f]{12}$`).MatchString(former[0])) {
		return path.Join(path.Dir(own), filepath.Base(former[0]))
	}
	if len(former) > 0 {
		b.warn(path.Dir(own), "former containers have left data here, which is not used; name its directory in KAFKA_LOG_DIRS")
	}
	return own
}
