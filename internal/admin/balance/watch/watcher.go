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
	// image is the image for which found was computed. The pointer is weak, so that the cache does
	// not keep an old image in memory.
	image weak.Pointer[metadata.Image]
	found []health.Problem
}

// Report calls report for each problem that broker self is responsible for reporting.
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
