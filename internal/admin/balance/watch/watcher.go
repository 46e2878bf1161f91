package watch

import (
	"sync"
	"weak"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
)

// Watcher finds the problems of this package. That takes a walk over all partitions and brokers of the cluster, so it keeps its result
// until the metadata changes. The zero value is ready for use.
type Watcher struct {
	mu    sync.Mutex
	image weak.Pointer[metadata.Image] // weak, so that an old image does not stay in memory until the next question
	found []health.Problem
}

// Report reports the problems that the broker self has to report.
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
