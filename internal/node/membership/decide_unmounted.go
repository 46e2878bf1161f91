package membership

import (
	"path/filepath"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/storage/log/logfile"
)

// An empty log directory that had data is either a new disk, or the mount point of a disk that is
// not mounted. Records that were written below a mount point disappear when the disk is mounted. So
// the broker does not use such a directory until the operator has said that it is new: with
// logfile.NewDiskFile, or by formatting it as for Apache Kafka.
//
// The evidence is gregor-node.json on the node's other disks. That file goes on listing the missing
// directory, so the rule also holds at later starts.

// mayBeUnmounted reports whether d is an empty log directory in the place of one that is missing.
func (disks Disks) mayBeUnmounted(d *Directory) bool {
	wasHere := func(known KnownDirectory) bool {
		return filepath.Clean(known.Path) == filepath.Clean(d.Path) && disks.withID(known.ID) == nil
	}
	return d.ForLogs && d.isEmpty() && !d.ConfirmedNew && slices.ContainsFunc(disks.state().Directories, wasHere)
}

func unmounted(d *Directory) *Finding {
	confirm := words.Command("mkdir", "-p", d.Path) + " && " + words.Command("touch", filepath.Join(d.Path, logfile.NewDiskFile))
	return because("the log directory %s is empty, but had data at an earlier start", d.Path).
		advise("mount its disk, and start the broker again; if the disk is new, first run this as the broker's user: %s", confirm)
}

// UnmountedDirs returns the log directories that must stay offline, each with the reason.
func (id Identity) UnmountedDirs() map[string]error {
	reasons := map[string]error{}
	for _, d := range id.facts.Disks {
		if id.facts.Disks.mayBeUnmounted(&d) {
			reasons[d.Path] = unmounted(&d).err()
		}
	}
	return reasons
}

// CheckMounted returns an error if all directories of a broker are empty, and none is confirmed as
// new. The caller must know from elsewhere that the broker has run on this machine.
func (id Identity) CheckMounted() error {
	disks := id.facts.Disks
	if !disks[0].ForLogs || disks.first(func(d *Directory) bool { return !d.isEmpty() || d.ConfirmedNew }) != nil {
		return nil
	}
	return unmounted(&disks[0]).err()
}

// neededDiskUnmounted is a startup check for the directories without which the node cannot run.
func neededDiskUnmounted(s *situation) *Finding {
	if s.Disks.mayBeUnmounted(s.own) {
		return unmounted(s.own)
	}
	isUsable := func(d *Directory) bool { return d.ForLogs && d.Err == nil && !s.Disks.mayBeUnmounted(d) }
	if d := s.Disks.first(s.Disks.mayBeUnmounted); d != nil && s.Disks.first(isUsable) == nil {
		return unmounted(d)
	}
	return nil
}
