package watch

import (
	"sync"
	"weak"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
)

// Watcher detects imbalance and differing broker settings. Detection reads all partitions and
// brokers, so the result is cached until the metadata changes. The zero value is ready for use.
type Watcher struct {
	mu sync.Mutex
	// image is the metadata from which Watcher.found was computed. The pointer is weak, so that
	// this cache does not keep old metadata in memory.
	image weak.Pointer[metadata.Image]
	found []health.Problem
}

// Report reports an unbalanced cluster, and harmful differences between the brokers' settings. It
// includes only the problems for which this broker, whose id is self, is responsible.
func (w *Watcher) Report(image *metadata.Image, self int32, report health.Report) {
	for _, p := range w.find(image, self) {
		report(p)
	}
}

func (w *Watcher) find(image *metadata.Image, self int32) []health.Problem {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.image.Value() != image {
		w.image = weak.Make(image)
		w.found = append(imbalance(image, self), differences(image, self)...)
	}
	return w.found
}
