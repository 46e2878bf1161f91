package logdirs

import (
	"cmp"
	"fmt"

	"gregor/internal/base/lists"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
)

// Plan returns the id of the log directory that holds, or will hold, the log of a partition. It
// returns zero if all directories are offline. It does no I/O.
//
// For a new log, the wanted argument names the preferred directory. If that is not online, Plan
// picks the directory with the fewest logs, avoiding those that are cordoned, hung or full. A later
// Create uses the chosen directory, unless Unplan is called first.
func (d *Dirs) Plan(key ident.TopicPartition, wanted [16]byte) [16]byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	if dir := cmp.Or(d.logs[key].dir, d.broken[key].dir, d.making[key], d.planned[key]); dir != nil {
		return dir.id
	}
	dir, err := d.choose(wanted)
	if err != nil {
		dir, err = d.choose([16]byte{})
	}
	if err != nil {
		return [16]byte{}
	}
	d.planned[key] = dir
	dir.planned++
	return dir.id
}

// Unplan forgets the directory that Plan has chosen for a partition.
func (d *Dirs) Unplan(name ident.TopicPartition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.takePlan(name)
}

// takePlan removes a partition from d.planned, and returns the id of the directory that [Dirs.Plan]
// had chosen for it. It returns the zero id if there is none, or if the directory is offline. mu is
// held.
func (d *Dirs) takePlan(key ident.TopicPartition) (id [16]byte) {
	dir := d.planned[key]
	if dir == nil {
		return id
	}
	delete(d.planned, key)
	dir.planned--
	if dir.offline() != nil {
		return id
	}
	return dir.id
}

// choose returns the directory for a new log: the one with the given id, or the best online
// directory if id is zero. mu is held.
func (d *Dirs) choose(id [16]byte) (*logDir, error) {
	var best *logDir
	for _, dir := range d.dirs {
		if id != [16]byte{} {
			if dir.id == id {
				return dir, dir.offline()
			}
			continue
		}
		if dir.offline() == nil && (best == nil || d.isBetter(dir, best)) {
			best = dir
		}
	}
	if best == nil && id != [16]byte{} {
		return nil, fmt.Errorf("%w: this node has no log directory with the id %s", log.ErrDirOffline, ident.UUID(id).String())
	}
	if best == nil {
		return nil, fmt.Errorf("%w: all log directories have failed", log.ErrDirOffline)
	}
	return best, nil
}

// isBetter reports whether a is a better directory for a new log than b. Cordoned directories rank
// last, but are not excluded: the controller may assign a replica before it learns that all of this
// broker's directories are cordoned. mu is held.
func (d *Dirs) isBetter(a, b *logDir) bool {
	return cmp.Or(
		lists.FalseFirst(d.isCordoned(a), d.isCordoned(b)),
		lists.FalseFirst(a.watchdog.Hung(), b.watchdog.Hung()),
		lists.FalseFirst(a.noSpace.Load() != nil, b.noSpace.Load() != nil),
		cmp.Compare(a.logs+a.planned, b.logs+b.planned),
	) < 0
}
