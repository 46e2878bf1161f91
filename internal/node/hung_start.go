package node

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
)

// leaveOutHungDirs probes the log directories, and excludes each directory whose disk hangs, so
// that the broker can start with its other disks. If all disks hang, or the disk of the metadata
// log does, it keeps waiting instead.
//
// An excluded directory stays offline until the next start. Because that is costly, each disk gets
// twice log.dir.hang.timeout.ms to respond.
func (n *Node) leaveOutHungDirs(ctx context.Context, v *config.Values) error {
	dirs, timeout := v.LogDirs(), v.Millis("log.dir.hang.timeout.ms")
	if len(dirs) < 2 || timeout == 0 || !v.OnZooKeeper() && v.Roles().Controller && !v.Roles().Broker {
		return nil
	}
	disk, answered := n.disk, make(chan string, len(dirs))
	for _, dir := range dirs {
		go func() {
			vfs.Probe(disk, filepath.Join(dir, vfs.WatchdogFile))
			answered <- dir
		}()
	}
	hasMetadata := func(dir string) bool {
		return !v.OnZooKeeper() && filepath.Clean(dir) == filepath.Clean(v.MetadataDir())
	}
	silent := slices.Clone(dirs)
	for timeouts := 0; len(silent) > 0; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case dir := <-answered:
			silent = slices.DeleteFunc(silent, func(other string) bool { return other == dir })
			continue
		case <-time.After(timeout):
			timeouts++
		}
		if timeouts == 1 {
			n.log.Warn("the start waits for disks that do not answer; check them", "dirs", silent)
		} else if len(silent) < len(dirs) && !slices.ContainsFunc(silent, hasMetadata) {
			n.log.Error("starting without disks that do not answer; repair them, and restart the broker", "dirs", silent)
			n.storage.leftOut = silent
			n.disk = vfs.Without(disk, silent)
			break
		}
	}
	return nil
}
