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

// A snapshot of a volume has the same files as the original. With the same address too, nothing tells it from a restart. But a broker
// that advertises another address must be in one of its former places. Each log directory has two:
//   - the directory itself on its device, until the machine restarts. A new name of the folder, or a new container, keeps that.
//   - its path on a machine with the same names. New ports and a new IP address keep that, and so does a pod that goes to another node.

// Places has a checksum for each place of a process, separated by spaces.
type Places string

// Machine is what a machine or a container says about itself. Any part may be empty.
type Machine struct {
	Name, ID string
	Boot     string // is drawn at each start of the system, and shared by its containers
}

// ThisMachine reads only local files.
func ThisMachine() Machine {
	name, _ := os.Hostname()
	id, _ := os.ReadFile("/etc/machine-id")
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		boot = []byte(name)
	}
	return Machine{Name: name, ID: string(id), Boot: string(boot)}
}

// PlacesOf returns the places of a broker that advertises a host. dirs has the origins of its log directories by their absolute paths.
func (m Machine) PlacesOf(host string, dirs map[string]vfs.Origin) Places {
	// An advertised name counts, because pods in two namespaces differ in nothing else.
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
