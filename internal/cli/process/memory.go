package process

import (
	"cmp"
	"log/slog"
	"os"
	"runtime/debug"

	"gregor/internal/base/health"
	"gregor/internal/base/memory"
)

// limitHeap makes the garbage collector keep this process within the memory of its container,
// unless GOMEMLIMIT is set. GREGOR_CGROUP_ROOT names a directory with other files than the kernel's
// for /proc and /sys, so that tests need no control group of their own.
func limitHeap() memory.Limit {
	limit := memory.ContainerLimit(os.DirFS(cmp.Or(os.Getenv("GREGOR_CGROUP_ROOT"), "/")))
	if limit.Bytes > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memory.HeapFor(limit.Bytes))
	}
	return limit
}

// WatchMemory logs the sizes that follow from the memory limit, if there is one, and makes problems
// report a heap that is nearly full.
func (s *Service) WatchMemory(log *slog.Logger, problems *health.Board) {
	heap, limited := memory.HeapLimit()
	if !limited {
		return
	}
	source := s.memory.File
	if os.Getenv("GOMEMLIMIT") != "" {
		source = "GOMEMLIMIT"
	}
	if s.memory.Bytes > 0 {
		log = log.With("container_mib", s.memory.Bytes>>20)
	}
	log.Info("sized the heap and the default buffers by the memory limit", "heap_mib", heap>>20,
		"buffers_percent", memory.Fit(100), "source", source)
	problems.Watch(memory.ReportProblems)
}
