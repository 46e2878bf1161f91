// Package mountinfo reads Linux's list of the file systems that are mounted for this process.
package mountinfo

import (
	"io/fs"
	"strings"
)

// Mount is one mounted file system.
type Mount struct {
	Root    string // the directory of the file system that appears at Point
	Point   string
	Type    string // such as ext4 or cgroup2
	Options string // those of the file system, separated by commas
}

var escapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// Read returns the mounts in the order in which they were made, or nil if root has no /proc.
func Read(root fs.FS) (all []Mount) {
	text, _ := fs.ReadFile(root, "proc/self/mountinfo")
	for line := range strings.SplitSeq(string(text), "\n") {
		// ID PARENT DEVICE ROOT POINT OPTIONS [TAG...] - TYPE SOURCE OPTIONS
		before, after, _ := strings.Cut(line, " - ")
		mount := strings.Split(before, " ")
		system := strings.Split(after, " ")
		if len(mount) >= 5 && len(system) >= 3 {
			all = append(all, Mount{Root: escapes.Replace(mount[3]), Point: escapes.Replace(mount[4]), Type: system[0], Options: system[2]})
		}
	}
	return all
}
