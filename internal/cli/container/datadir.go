package container

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"gregor/internal/base/lists"
	"gregor/internal/cli/tool"
)

const ownerAdvice = `give the directory to that user with chown, or run the container as its owner: ` +
	`user: "1001" for the data of Bitnami's image, and user: root for a directory that Docker has created on the host`

// dataPlaces lists the directories in which a server may keep its data, if no setting names one.
type dataPlaces struct {
	// own are the directories of the image that the container was written for, and others those of
	// the remaining images.
	own, others []string
	// fallback is used without a volume, and spare if fallback is read-only.
	fallback, spare string
	hasData         func(dir string) bool
}

func (p dataPlaces) all() []string {
	return lists.Distinct(slices.Concat(p.own, p.others, []string{p.fallback, p.spare}))
}

// withData returns the directories that contain data.
func (p dataPlaces) withData() []string {
	return slices.DeleteFunc(p.all(), func(dir string) bool { return !p.hasData(dir) })
}

// chooseDir returns the first of these directories:
//  1. One that contains data. Any other choice would start an empty server beside the user's data.
//  2. One on a volume that the user has mounted, with lasting volumes first.
//  3. The fallback.
func (s *Settings) chooseDir(p dataPlaces) (string, error) {
	if used := p.withData(); len(used) > 0 {
		for _, other := range used[1:] {
			s.warn(other, "this directory has data too, but the server uses "+used[0]+"; to choose, name one in the settings")
		}
		return used[0], s.checkWritable(used[0])
	}
	dirs := p.all()
	slices.SortStableFunc(dirs, func(a, b string) int {
		// A volume at /tmp is seldom meant for the data.
		return cmp.Or(cmp.Compare(s.mounts.of(b).kind, s.mounts.of(a).kind),
			lists.FalseFirst(s.mounts.of(a).point == "/tmp", s.mounts.of(b).point == "/tmp"))
	})
	for _, dir := range dirs {
		if s.mounts.of(dir).kind <= imageVolume {
			break
		}
		if s.mounts.of(dir).point == "/tmp" && !isBelow(p.fallback, "/tmp") {
			continue
		}
		// A volume at the directory of another image may have another purpose, so it is skipped if
		// it cannot be written.
		if err := s.checkWritable(dir); err == nil || slices.Contains(p.own, dir) && s.mounts.of(dir).point != "/tmp" {
			return dir, err
		}
	}
	if s.checkWritable(p.fallback) == nil {
		return p.fallback, nil
	}
	return p.spare, s.checkWritable(p.spare)
}

// checkWritable returns an error if permissions or a read-only mount keep the server out of a
// directory. It leaves other faults to the server, which can start on a full disk, for example.
func (c *Container) checkWritable(dir string) error {
	existing := dir
	for !tool.MayExist(c.path(existing)) && existing != path.Dir(existing) {
		existing = path.Dir(existing)
	}
	probe, err := os.CreateTemp(c.path(existing), ".writable")
	switch {
	case err == nil:
		return errors.Join(probe.Close(), os.Remove(probe.Name()))
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("the directory for the data, %s, is read-only; mount a volume there that can be written", dir)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("user %d may not write the data to %s; %s", os.Getuid(), dir, ownerAdvice)
	}
	return nil
}

// mountOf returns the mount that has the files of a directory.
func (s *Settings) mountOf(dir string) mount {
	absolute, _ := filepath.Abs(dir)
	if resolved, err := filepath.EvalSymlinks(absolute); err == nil {
		absolute = resolved
	}
	return s.mounts.of(absolute)
}

// warnWithoutVolume warns if the data in a directory would be lost with the container.
func (s *Settings) warnWithoutVolume(dir string, p dataPlaces) {
	if s.mounts == nil || s.mountOf(dir).kind == lastingVolume {
		return
	}
	advice := "to keep the data, mount a named volume at " + dir
	for _, other := range p.all() {
		if m := s.mounts.of(other); m.kind == lastingVolume && m.point != "/tmp" {
			advice = fmt.Sprintf("the volume at %s is not used: name it in the settings, and let user %d write to it", m.point, os.Getuid())
			break
		}
	}
	s.warn(dir, "the data is on no volume that lasts, and will be lost when the container is removed; "+advice)
}
