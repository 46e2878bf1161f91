package container

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/mountinfo"
	"gregor/internal/cli/container/images"
)

// volumeKind says what a directory is stored on. A greater kind is a better place for data.
type volumeKind int

const (
	noVolume volumeKind = iota // the container's own file system
	// imageVolume is a volume without a name that exists only because gregor's image declares it.
	// Compose passes it on when it replaces a container, but not after `down`.
	imageVolume
	temporaryVolume // a tmpfs, an emptyDir or a volume without a name that the user has asked for
	lastingVolume
)

type mount struct {
	point string
	kind  volumeKind
	// isOwnLayer is set for the overlay that is removed with the container. A root of another type
	// may be the disk of a virtual machine.
	isOwnLayer bool
}

// mounts lists the file systems of a container, in the order in which they were mounted.
type mounts []mount

// readMounts returns nil if root has no /proc.
func readMounts(root string) (all mounts) {
	// Docker, Podman and containerd give a volume without a name 64 random digits.
	unnamed := regexp.MustCompile(`/[0-9a-f]{64}/_data$|/volumes/[0-9a-f]{64}$`)
	for _, info := range mountinfo.Read(os.DirFS(root)) {
		m := mount{point: info.Point, kind: lastingVolume}
		switch {
		case m.point == "/":
			m.kind = noVolume
			m.isOwnLayer = info.Type == "overlay"
		case unnamed.MatchString(info.Root) && m.point == images.Volume:
			m.kind = imageVolume
		case unnamed.MatchString(info.Root), strings.Contains(info.Root, "kubernetes.io~empty-dir"):
			m.kind = temporaryVolume
		case info.Type == "tmpfs" && info.Root == "/":
			m.kind = temporaryVolume
		}
		all = append(all, m)
	}
	return all
}

// of returns the mount that contains an absolute path.
func (all mounts) of(file string) (found mount) {
	for _, m := range all {
		if isBelow(file, m.point) && len(m.point) >= len(found.point) {
			found = m
		}
	}
	return found
}

func (all mounts) has(point string) bool {
	return slices.ContainsFunc(all, func(m mount) bool { return m.point == point })
}

// isBelow reports whether file is dir or lies below it.
func isBelow(file, dir string) bool {
	return strings.HasPrefix(path.Clean(file)+"/", strings.TrimSuffix(dir, "/")+"/")
}
