package log

import (
	"encoding/json"
	"path/filepath"

	"gregor/internal/base/vfs"
)

// scrubPosition is how far the scrub of a node has come. Each log directory has a copy, so that it outlasts the loss of one. It is
// never synced, and errors are ignored: without it the scrub only begins again.
type scrubPosition struct {
	SavedMs    int64 `json:"saved_ms"`
	FinishedMs int64 `json:"finished_ms"` // the end of the last whole pass, or else when the scrub was turned on; 0: it is off

	// A pass reads the logs in the order of their directories. Log is empty between two passes.
	Log     string `json:"log,omitempty"`
	Segment int64  `json:"segment,omitempty"` // the base offset of the first one that is not read yet
}

// readScrubPosition returns the newest copy, or the zero value.
func (d *Dirs) readScrubPosition() (newest scrubPosition) {
	for _, dir := range d.dirs {
		var b []byte
		var p scrubPosition
		ended := dir.withScrubFile(func(path string) { b, _ = readFile(d.fs, path) })
		if ended && json.Unmarshal(b, &p) == nil && p.SavedMs > newest.SavedMs {
			newest = p
		}
	}
	return newest
}

func (d *Dirs) writeScrubPosition(p scrubPosition) {
	b, _ := json.Marshal(p) // numbers and a text
	for _, dir := range d.dirs {
		dir.withScrubFile(func(path string) { _ = vfs.ReplaceFile(d.fs, path, b, vfs.Unsynced) })
	}
}

func (d *Dirs) removeScrubPosition() {
	for _, dir := range d.dirs {
		dir.withScrubFile(func(path string) { _ = removeFile(d.fs, path) })
	}
}

// withScrubFile does something with the directory's copy, unless the disk has failed or hangs.
func (d *logDir) withScrubFile(do func(path string)) (ended bool) {
	return d.offline() == nil && d.watchdog.Try(func() { do(filepath.Join(d.path, scrubFile)) })
}
