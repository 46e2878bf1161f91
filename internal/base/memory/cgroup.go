package memory

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/mountinfo"
)

// Limit is the memory limit of a control group. The zero value means that there is none.
type Limit struct {
	Bytes int64
	File  string // the file that has the limit
}

// unlimitedBytes is below the huge number with which cgroup v1 says that there is no limit. That
// number depends on the size of a page.
const unlimitedBytes = 1 << 60

// ContainerLimit returns the lowest memory limit of this process's control group and of the groups
// above it, for cgroup v1 and v2. root is the root of the file system. A file that is missing or
// invalid sets no limit, so there is none on other systems than Linux.
func ContainerLimit(root fs.FS) (lowest Limit) {
	lower := func(file, text string) {
		bytes, err := strconv.ParseInt(text, 10, 64)
		if err == nil && bytes > 0 && bytes < unlimitedBytes && (lowest.Bytes == 0 || bytes < lowest.Bytes) {
			lowest = Limit{Bytes: bytes, File: file}
		}
	}
	for _, dir := range groupDirs(root) {
		// Above memory.high the kernel does not kill a process, but slows it down until it stalls.
		for _, name := range []string{"memory.max", "memory.high", "memory.limit_in_bytes"} {
			file := path.Join(dir, name)
			lower(file, readLines(root, file)[0])
		}
		// Version 1 also tells the limit of the groups above, which a container cannot see.
		file := path.Join(dir, "memory.stat")
		for _, line := range readLines(root, file) {
			if text, ok := strings.CutPrefix(line, "hierarchical_memory_limit "); ok {
				lower(file, text)
			}
		}
	}
	return lowest
}

// groupDirs returns the directories of this process's memory group and of its visible ancestors.
func groupDirs(root fs.FS) (dirs []string) {
	group, fsType := ownGroup(root)
	for _, m := range mountinfo.Read(root) {
		if m.Type != fsType || fsType == "cgroup" && !listsMemory(m.Options) {
			continue
		}
		// A container often has only its own group mounted. A mount of another subtree says nothing
		// about this process.
		below, isInside := strings.CutPrefix(group+"/", strings.TrimSuffix(m.Root, "/")+"/")
		if !isInside || strings.HasPrefix(below, "../") {
			continue
		}
		for dir := path.Join("/", below); dir != "/"; dir = path.Dir(dir) {
			dirs = append(dirs, path.Join(m.Point, dir))
		}
		dirs = append(dirs, m.Point)
	}
	return dirs
}

// ownGroup returns the path of the group that limits this process's memory, and the type of its
// file system. On a machine with both versions, a controller of version 1 is absent from version 2.
func ownGroup(root fs.FS) (group, fsType string) {
	for _, line := range readLines(root, "/proc/self/cgroup") {
		// HIERARCHY:CONTROLLERS:PATH
		switch fields := strings.SplitN(line, ":", 3); {
		case len(fields) < 3:
		case listsMemory(fields[1]):
			return fields[2], "cgroup"
		case fields[0] == "0":
			group, fsType = fields[2], "cgroup2"
		}
	}
	return group, fsType
}

func listsMemory(list string) bool { return slices.Contains(strings.Split(list, ","), "memory") }

// readLines returns the lines of a file, or one empty line if the file cannot be read.
func readLines(root fs.FS, file string) []string {
	text, _ := fs.ReadFile(root, strings.TrimPrefix(file, "/"))
	return strings.Split(string(text), "\n")
}
