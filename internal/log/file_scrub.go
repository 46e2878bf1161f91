package log

import (
	"encoding/json"
	"path/filepath"

	"gregor/internal/log/vfs"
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
	for _, path := range d.scrubFiles() {
		var p scrubPosition
		b, err := readFile(d.fs, path)
		if err == nil && json.Unmarshal(b, &p) == nil && p.SavedMs > newest.SavedMs {
			newest = p
		}
	}
	return newest
}

func (d *Dirs) writeScrubPosition(p scrubPosition) {
	b, _ := json.Marshal(p) // numbers and a text
	for _, path := range d.scrubFiles() {
		_ = vfs.ReplaceFile(d.fs, path, b, false)
	}
}

func (d *Dirs) removeScrubPosition() {
	for _, path := range d.scrubFiles() {
		_ = removeFile(d.fs, path)
	}
}

func (d *Dirs) scrubFiles() (paths []string) {
	for _, dir := range d.dirs {
		if dir.offline() == nil {
			paths = append(paths, filepath.Join(dir.path, scrubFile))
		}
	}
	return paths
}
