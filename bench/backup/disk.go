package backup

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// diskLimit is a control group that can slow down the writes of this process and of its children.
type diskLimit struct {
	group  string
	device string // MAJOR:MINOR
	isV1   bool
}

// newDiskLimit moves this process into a new control group for the disk of a directory. That needs
// root.
func newDiskLimit(dir string) (*diskLimit, error) {
	device, err := exec.Command("findmnt", "--noheadings", "--output", "MAJ:MIN", "--target", dir).Output()
	if err != nil {
		return nil, err
	}
	d := &diskLimit{device: strings.TrimSpace(string(device))}
	// The limit belongs to the whole disk, not to a partition.
	if _, err := os.Stat("/sys/dev/block/" + d.device + "/partition"); err == nil {
		whole, err := os.ReadFile("/sys/dev/block/" + d.device + "/../dev")
		if err != nil {
			return nil, err
		}
		d.device = strings.TrimSpace(string(whole))
	}
	root := "/sys/fs/cgroup"
	if _, err := os.Stat(root + "/blkio"); err == nil {
		root, d.isV1 = root+"/blkio", true
	}
	d.group = filepath.Join(root, fmt.Sprint("gregor-bench-", os.Getpid()))
	if err := os.Mkdir(d.group, 0o755); err != nil {
		return nil, err
	}
	return d, join(d.group)
}

func write(group, file, text string) error {
	return os.WriteFile(filepath.Join(group, file), []byte(text), 0)
}

func join(group string) error { return write(group, "cgroup.procs", fmt.Sprint(os.Getpid())) }

// set limits the writes. 0 lifts the limit.
func (d *diskLimit) set(bytesPerSecond int) error {
	if d.isV1 {
		return write(d.group, "blkio.throttle.write_bps_device", fmt.Sprint(d.device, " ", bytesPerSecond))
	}
	limit := "max"
	if bytesPerSecond > 0 {
		limit = fmt.Sprint(bytesPerSecond)
	}
	return write(d.group, "io.max", d.device+" wbps="+limit)
}

// remove needs all children to have ended.
func (d *diskLimit) remove() error {
	return errors.Join(join(filepath.Dir(d.group)), os.Remove(d.group))
}
