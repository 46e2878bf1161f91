package nodes

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
)

// topic is a topic whose creation was acknowledged.
type topic struct {
	name     string
	id       [16]byte
	replicas [][]int32 // by partition
	minISR   int
	settings map[string]string // overrides of the common topic settings; "" removes a setting

	firstName string    // the original name, used in object keys; "" unless restored from the trash
	trashedAt time.Time // when the operator last asked for its deletion
}

func (t *topic) partitions() (names []partitionName) {
	for i := range t.replicas {
		names = append(names, partitionName{t.name, int32(i)})
	}
	return names
}

// ackedRecord is a record that a broker has acknowledged with acks=all.
type ackedRecord struct {
	value      string // unique in a world
	offset     int64
	producerID int64
	sentAt     time.Time
	destroyed  bool // the operator or a power failure has destroyed its last copy
}

// ledger records the topics and records that the cluster has acknowledged, and so must keep.
type ledger struct {
	mu           sync.Mutex
	topics       []*topic
	records      map[partitionName][]*ackedRecord
	destructions int
}

func (l *ledger) addTopic(t *topic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.topics = append(l.topics, t)
}

// removeTopic forgets a topic and its records.
func (l *ledger) removeTopic(t *topic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.topics = slices.DeleteFunc(l.topics, func(other *topic) bool { return other == t })
	for i := range t.replicas {
		delete(l.records, partitionName{t.name, int32(i)})
	}
	l.destructions++
}

func (l *ledger) allTopics() []*topic {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.topics)
}

func (l *ledger) partitions() (names []partitionName) {
	for _, t := range l.allTopics() {
		names = append(names, t.partitions()...)
	}
	return names
}

func (l *ledger) destructionCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.destructions
}

// acknowledge notes that a record was acknowledged, and so must not be lost. The destructions
// argument is the number of data-destroying steps that had run when the record was sent. If another
// such step has run since, the record is not noted, because that step may have destroyed it.
func (l *ledger) acknowledge(name partitionName, r *ackedRecord, destructions int) (noted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if destructions != l.destructions {
		return false
	}
	l.records[name] = append(l.records[name], r)
	return true
}

// owed returns the records of a partition that must be readable.
func (l *ledger) owed(name partitionName) (records []*ackedRecord) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.records[name] {
		if !r.destroyed {
			records = append(records, r)
		}
	}
	return records
}

// destroy runs a step that may destroy data, such as an operator's mistake or a power failure. It
// compares the disks before and after the step. If the step removed the last copy of a record,
// later checks tolerate the loss of that record. Records that the nodes themselves removed still
// fail the checks.
func (w *world) destroy(step func()) {
	if w.overlaps != nil {
		w.overlaps.judgeLoss(step)
		return
	}
	w.destroyIn(w.ledger.allTopics(), step)
}

// destroyIn is like destroy, but allows losses only in the given topics.
func (w *world) destroyIn(topics []*topic, step func()) {
	synctest.Wait()
	before := w.copies(topics)
	step()
	after := w.copies(topics)
	var lost []string
	l := &w.ledger
	names := l.partitions()
	l.mu.Lock()
	l.destructions++
	for _, name := range names {
		for _, r := range l.records[name] {
			if !r.destroyed && before[r.value] && !after[r.value] {
				r.destroyed = true
				lost = append(lost, r.value)
			}
		}
	}
	l.mu.Unlock()
	if len(lost) > 0 {
		w.logf("that was the last copy of these records: %s", strings.Join(lost, " "))
	}
}

// copies returns the values of all records that the cluster can still recover from some disk.
//
// A partition with one replica stays offline until its disk returns, so all disks are searched,
// even unmounted ones. A replicated partition carries on without a missing disk, so only the
// current log.dirs are searched.
func (w *world) copies(topics []*topic) map[string]bool {
	values := map[string]bool{}
	for _, t := range topics {
		for i, replicas := range t.replicas {
			name := partitionName{t.name, int32(i)}.String()
			for _, m := range w.brokers() {
				dirs := m.logDirs()
				if len(replicas) == 1 {
					dirs = slices.Concat(subdirectories(m.disk, dataRoot), subdirectories(m.disk, shelf))
				}
				for _, dir := range dirs {
					if dir != m.unreadable || len(replicas) == 1 {
						readLog(m.disk, path.Join(dir, name), w.firstOffset(m.disk, path.Join(dir, name)), values)
					}
				}
			}
		}
	}
	return values
}

func subdirectories(disk *vfstest.Mem, dir string) (dirs []string) {
	entries, _ := disk.ReadDir(dir)
	for _, e := range entries {
		dirs = append(dirs, path.Join(dir, e.Name()))
	}
	return dirs
}

// firstOffset returns where the files of a log must begin: at 0, or with tiered storage at their
// first segment.
func (w *world) firstOffset(disk *vfstest.Mem, dir string) int64 {
	if w.bucket == nil {
		return 0
	}
	entries, _ := disk.ReadDir(dir)
	for _, e := range entries {
		if digits, ok := strings.CutSuffix(e.Name(), ".log"); ok {
			base, _ := strconv.ParseInt(digits, 10, 64)
			return base
		}
	}
	return 0
}

// readLog adds the record values of the log in dir to the values set. The next argument is the
// log's first offset. Reading stops at a torn batch or a gap in the offsets.
func readLog(disk *vfstest.Mem, dir string, next int64, values map[string]bool) {
	entries, _ := disk.ReadDir(dir)
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".log") {
			continue
		}
		for offset, value := range recordsOf(readFile(disk, path.Join(dir, e.Name()))) {
			if offset != next {
				return
			}
			values[value] = true
			next++
		}
	}
}

// recordsOf yields the offsets and values in batches, up to the first one that is not whole.
func recordsOf(batches []byte) func(yield func(int64, string) bool) {
	return func(yield func(int64, string) bool) {
		for len(batches) > 0 {
			batch, rest, err := record.Next(batches)
			if err != nil || batch.CheckCRC() != nil {
				return
			}
			for r, err := range batch.Records() {
				if err != nil || !yield(r.Offset, string(r.Value)) {
					return
				}
			}
			batches = rest
		}
	}
}
