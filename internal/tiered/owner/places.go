package owner

import (
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
)

// This file helps to tell a restarted broker from one that runs on a clone of its volume. If a
// broker advertises a new address, it must show that one of its log directories is still in the
// same place. A clone that advertises the original address is not detected this way.
//
// The inode alone does not identify a place, because a cloned volume has the same inodes. Instead,
// one of these must match:
//   - The directory's device and inode, and the machine's boot id. They stay the same if the
//     directory is renamed or the container is replaced.
//   - The directory's path, and the machine's names. They stay the same if the ports or the IP
//     address change, or if a pod moves to another node.

// Places identifies where the log directories of a process are, as checksums separated by spaces.
type Places string

// Machine identifies a machine or a container. Any field may be empty.
type Machine struct {
	Name, ID string
	Boot     string // random id of the current boot, which all containers on a host share
}

// ThisMachine returns the identity of the local machine. It does not use the network.
func ThisMachine() Machine {
	name, _ := os.Hostname()
	id, _ := os.ReadFile("/etc/machine-id")
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		boot = []byte(name)
	}
	return Machine{Name: name, ID: string(id), Boot: string(boot)}
}

// PlacesOf returns checksums that identify where a broker's log directories are on this machine.
// host is the broker's advertised host. dirs maps the absolute path of each log directory to its
// file system identity.
func (m Machine) PlacesOf(host string, dirs map[string]vfs.Origin) Places {
	// Include the advertised host in the checksum only if it is a DNS name. It may be the only
	// difference between Kubernetes pods in two namespaces. An IP address is left out because it
	// may change.
	if net.ParseIP(host) != nil || host == "localhost" {
		host = ""
	}
	var sums []string
	for path, dir := range dirs {
		sums = append(sums, checksumOf(m.Boot, dir.Device, dir.Inode), checksumOf(m.Name, m.ID, host, path))
	}
	slices.Sort(sums)
	return Places(strings.Join(sums, " "))
}

func checksumOf(parts ...any) string {
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendln(nil, parts...)))
}

func (p Places) overlaps(other Places) bool {
	others := strings.Fields(string(other))
	return slices.ContainsFunc(strings.Fields(string(p)), func(sum string) bool { return slices.Contains(others, sum) })
}
