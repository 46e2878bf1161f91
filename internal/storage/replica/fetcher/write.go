package fetcher

import (
	"gregor/internal/storage/log/logio"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// write is the append of one partition's answer, and its result.
type write struct {
	fp     *followedPartition
	answer *kmsg.FetchResponseTopicPartition
	err    error
}

const (
	// syncsAtOnce limits the concurrent appends that wait for an fsync.
	syncsAtOnce = logio.SideBySide
	// bytesPerCore is how many bytes of a response are worth another goroutine. Checking and
	// writing them takes many times as long as starting one.
	bytesPerCore = 128 << 10
)

func fetchedOf(p *kmsg.FetchResponseTopicPartition) Fetched {
	return Fetched{Records: p.RecordBatches, HighWatermark: p.HighWatermark, LogStart: p.LogStartOffset}
}

// writeAll appends the answers of one response. Each belongs to another partition.
func (m *Machine) writeAll(writes []write) {
	patience := WaitForFlush
	if m.stream.isOn {
		patience = WaitForNothing
	}
	goroutines := m.writersFor(writes, patience)
	if goroutines <= 1 {
		for i := range writes {
			writes[i].run(patience)
		}
		return
	}
	logio.Parallel(len(writes), goroutines, func(i int) { writes[i].run(patience) })
}

func (w *write) run(patience Patience) { w.err = w.fp.f.AppendFetched(fetchedOf(w.answer), patience) }

// writersFor returns how many goroutines should append the answers of a response. Appends that sync
// run side by side. A large response uses up to half of the cores, and leaves the rest to the other
// fetchers and to the clients.
func (m *Machine) writersFor(writes []write, patience Patience) int {
	if len(writes) < 2 || m.o.Inline {
		return 1
	}
	syncing := 0
	size := 0
	for _, w := range writes {
		size += len(w.answer.RecordBatches)
		if len(w.answer.RecordBatches) > 0 && w.fp.f.SyncsAppends(patience) {
			syncing++
		}
	}
	return max(min(syncing, syncsAtOnce), min(size/bytesPerCore, m.cores/2))
}
