package nodes

import (
	"path"
	"strings"
	"sync"
	"time"

	"gregor/internal/tiered/tasks"
)

// Before a broker deletes a local segment, it checks that the remote store has the segment. The two
// steps are not atomic. If the simulated operator removes the remote object between them, records
// are lost through no fault of the broker.
//
// The simulation tolerates such a loss only if both conditions hold:
//   - The process that deleted the record's last local file had read the remote object while the
//     object still existed.
//   - Its last such read for that file was at most tasks.ProbeValidity before the deletion.

// looks tracks when brokers read segments in the remote store. The checks use it to decide whether
// a broker was entitled to delete a local segment. It is safe for concurrent use.
type looks struct {
	mu sync.Mutex
	// seenAt holds the times of the reads. It covers only objects that the operator has removed.
	seenAt map[sighting]time.Time
	// excused has the values of the records whose most recent deletion is tolerated. It covers the
	// time since the last check for lost records.
	excused map[string]bool
}

type sighting struct {
	by    *process
	value string
}

func newLooks() *looks { return &looks{seenAt: map[sighting]time.Time{}, excused: map[string]bool{}} }

// noteRemoval is called when the operator removes an object.
func (l *looks) noteRemoval(content []byte, reads []objectRead) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, value := range recordsOf(content) {
		for _, r := range reads {
			if s := (sighting{r.by, value}); isDue(r.arrives) && r.arrives.After(l.seenAt[s]) {
				l.seenAt[s] = r.arrives
			}
		}
	}
}

// noteRename is called when a process renames a file. A broker deletes a segment or a whole log by
// renaming it first, so noteRename records such a rename as a deletion.
func (l *looks) noteRename(by *process, newName string) {
	var batches []byte
	if strings.HasSuffix(newName, ".log.deleted") {
		batches = readFile(by.disk.Mem, newName)
	}
	if strings.HasSuffix(newName, "-delete") {
		for _, file := range subdirectories(by.disk.Mem, newName) {
			if path.Ext(file) == ".log" {
				batches = append(batches, readFile(by.disk.Mem, file)...)
			}
		}
	}
	l.noteDeletion(by, batches)
}

func (l *looks) noteDeletion(by *process, batches []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	isInTime := false
	for _, value := range recordsOf(batches) {
		isInTime = isInTime || time.Since(l.seenAt[sighting{by, value}]) <= tasks.ProbeValidity
	}
	for _, value := range recordsOf(batches) {
		if _, wasSeen := l.seenAt[sighting{by, value}]; wasSeen && isInTime {
			l.excused[value] = true
		} else {
			delete(l.excused, value)
		}
	}
}

func (l *looks) takeExcused() map[string]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	excused := l.excused
	l.excused = map[string]bool{}
	return excused
}

func (w *lastCopyWorld) excuseDeletionsAfterALook(h holdings) {
	if excused := w.looks.takeExcused(); len(excused) > 0 {
		w.release("their copy has vanished right after a look", func(p promise) bool { return excused[p.value] && !w.canBeServed(h, p) })
	}
}
