package nodes

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"gregor/internal/metadata"
)

// directoriesOf returns all partition directories of a topic on all brokers, including stray
// directories and those that await deletion.
func (w *world) directoriesOf(t *topic) (found []place) {
	for _, m := range w.brokers() {
		for _, logDir := range m.logDirs() {
			for _, dir := range subdirectories(m.disk, logDir) {
				if strings.HasPrefix(path.Base(dir), t.name+"-") {
					found = append(found, place{m, dir})
				}
			}
		}
	}
	return found
}

// recordBytes returns the size of the segments in a directory, including those that are renamed for
// their deletion.
func (p place) recordBytes() (bytes int) {
	for name, content := range readTree(p.machine.disk, p.dir) {
		if strings.Contains(name, ".log") {
			bytes += len(content)
		}
	}
	return bytes
}

// awaitSpace waits until mayStay accepts every remaining directory of a topic.
func (w *world) awaitSpace(t *topic, why string, mayStay func(place) bool) {
	w.await("disk space does not come back", func() error {
		if left := slices.DeleteFunc(w.directoriesOf(t), mayStay); len(left) > 0 {
			return fmt.Errorf("%v stays with %d bytes of records, although %s", left[0], left[0].recordBytes(), why)
		}
		return nil
	})
}

// checkDeleted checks that a deleted topic is removed from all disks.
//
// There is one exception. A new log can lose its topic id in a power failure. The broker then
// cannot tell whether the log belongs to the deleted topic, and may keep it as a stray directory.
func (w *world) checkDeleted(t *topic) {
	w.awaitSpace(t, "its topic is deleted", func(p place) bool {
		file := string(readFile(p.machine.disk, path.Join(p.dir, "partition.metadata")))
		return strings.HasSuffix(p.dir, "-stray") && !strings.Contains(file, metadata.UUID(t.id).String())
	})
}

// checkNothingSetAside checks that no broker has kept a renamed copy of one of the topic's logs, as
// it does with records that may otherwise be lost. Call it only if each partition has always had a
// replica that was known to be complete.
func (w *world) checkNothingSetAside(t *topic) {
	w.awaitSpace(t, "no committed record was in doubt", func(p place) bool { return path.Ext(p.dir) == "" })
}

// checkSpaceReturns deletes a topic, or lets all its records expire. It then checks that no record
// of the topic stays on any disk, whichever faults occurred earlier.
func (w *world) checkSpaceReturns(t *topic) {
	hasWrongClock := slices.ContainsFunc(w.machines, func(m *machine) bool { return m.clockOffset.Load() != 0 })
	if hasWrongClock || w.oneIn(2) {
		w.deleteTopic(t)
		w.checkDeleted(t)
		return
	}
	w.ledger.removeTopic(t)
	w.setSettings(metadata.TopicConfig, t.name, map[string]string{"retention.ms": "1"})
	w.awaitSpace(t, "they have expired", func(p place) bool { return p.recordBytes() == 0 })
}
