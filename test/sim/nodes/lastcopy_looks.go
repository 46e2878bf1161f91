package nodes

import (
	"path"
	"strings"
	"sync"
	"time"

	"gregor/internal/tiered/tasks"
)

// A broker cannot verify a remote copy and delete the local segment atomically, so the operator can
// remove the copy in between. The resulting loss is tolerated only if the process that deleted the
// record's last file had read the copy before it vanished, and its last such read for that file was
// at most tasks.ProbeValidity before the deletion.

// looks tracks the brokers' reads of remote copies, to decide which deletions of local files were
// justified. It is safe for concurrent use.
type looks struct {
	mu      sync.Mutex
	seenAt  map[sighting]time.Time // only of objects that the operator has removed
	excused map[string]bool        // the values whose last deletion since the last census is excused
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

// noteRename implements overlaps. A broker deletes a segment, or a whole log, by giving it another
// name.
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
