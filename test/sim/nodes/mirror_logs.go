package nodes

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"sort"
	"sync"
	"time"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// committedLog has the batches that a consumer has read from a partition, also those that the
// cluster has removed since. It lacks those that were removed before the consumer came.
type committedLog struct {
	batches []record.Batch
	end     int64
}

// committedLogs are what the copies of a site's partitions are compared with.
type committedLogs struct {
	mu     sync.Mutex
	byName map[partitionName]*committedLog
}

func (c *committedLogs) of(name partitionName) committedLog {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.byName[name]; l != nil {
		return *l
	}
	return committedLog{}
}

func (c *committedLogs) set(name partitionName, l committedLog) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byName[name] = &l
}

// add notes the batches that are new, and that the log reaches at least to the offset end.
func (c *committedLogs) add(name partitionName, fetched []byte, end int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := cmp.Or(c.byName[name], &committedLog{})
	c.byName[name] = l
	for b := range batchesOf(fetched) {
		if b.NextOffset() > l.end {
			l.batches = append(l.batches, b)
			l.end = b.NextOffset()
		}
	}
	l.end = max(l.end, end)
}

// at returns the batch that contains an offset, or nil.
func (l committedLog) at(offset int64) record.Batch {
	i := len(l.below(offset).batches)
	if i == len(l.batches) || l.batches[i].BaseOffset() > offset {
		return nil
	}
	return l.batches[i]
}

// below returns the batches that end before an offset.
func (l committedLog) below(offset int64) committedLog {
	i := sort.Search(len(l.batches), func(i int) bool { return l.batches[i].LastOffset() >= offset })
	return committedLog{slices.Clip(l.batches[:i]), offset}
}

// stableAt returns the last stable offset that the log had when it ended at the given offset.
func (l committedLog) stableAt(end int64) int64 {
	open := map[int64]int64{}
	for _, b := range l.below(end).batches {
		_, isOpen := open[b.ProducerID()]
		switch {
		case b.IsControl():
			delete(open, b.ProducerID())
		case b.IsTransactional() && !isOpen:
			open[b.ProducerID()] = b.BaseOffset()
		}
	}
	for _, first := range open {
		end = min(end, first)
	}
	return end
}

// batchesOf yields the batches up to the first one that is not whole.
func batchesOf(batches []byte) iter.Seq[record.Batch] {
	return func(yield func(record.Batch) bool) {
		for b, rest, err := record.Next(batches); err == nil && b.CheckCRC() == nil && yield(b); {
			b, rest, err = record.Next(rest)
		}
	}
}

// batchesIn returns the batches in the files of a directory.
func batchesIn(disk *vfstest.Mem, dir string) (batches []record.Batch) {
	for _, file := range subdirectories(disk, dir) {
		if path.Ext(file) == ".log" {
			batches = slices.AppendSeq(batches, batchesOf(readFile(disk, file)))
		}
	}
	return batches
}

// isSameBatch compares all bytes but those of the leader epoch.
func isSameBatch(a, b record.Batch) bool {
	a = slices.Clone(a)
	a.SetLeaderEpoch(b.LeaderEpoch())
	return bytes.Equal(a, b)
}

// isCompactedForm reports whether compaction can have made b from the original. The original may be
// compacted too.
func isCompactedForm(b, original record.Batch) bool {
	haveRecords := b.NumRecords() > 0 && original.NumRecords() > 0
	if b.NextOffset() != original.NextOffset() || haveRecords && b.ProducerID() != original.ProducerID() {
		return false
	}
	kept := describeRecords(original)
	for offset, text := range describeRecords(b) {
		if other, found := kept[offset]; found && other != text {
			return false
		}
	}
	return true
}

func describeRecords(b record.Batch) map[int64]string {
	texts := map[int64]string{}
	for r, err := range b.Records() {
		texts[r.Offset] = fmt.Sprintf("%q=%q at %d (%v)", r.Key, r.Value, r.Timestamp, err)
	}
	return texts
}

func describeBatch(b record.Batch) string {
	if b == nil {
		return "nothing"
	}
	return fmt.Sprintf("the batch %d..%d of producer %d in epoch %d with %v",
		b.BaseOffset(), b.LastOffset(), b.ProducerID(), b.LeaderEpoch(), describeRecords(b))
}

func (s *site) leaderOf(name partitionName) (addr string, epoch int32, _ error) {
	v, err := s.client.describe(s.admin.anyBroker())
	if err != nil {
		return "", 0, err
	}
	return v.leader(name)
}

// observe reads the next batches of a partition into the site's committed log.
func (s *site) observe(c *client, v view, name partitionName) error {
	addr, epoch, err := v.leader(name)
	if err != nil {
		return err
	}
	from := s.logs.of(name).end
	batches, end, err := c.fetch(addr, name, epoch, from)
	if err == nil && len(batches) == 0 && from < end {
		batches, _, err = c.fetchWithin(addr, name, epoch, from, time.Second) // The records may be in the store.
	}
	start := int64(0)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		start, err = c.listOffset(addr, name, epoch, earliestOffset)
	}
	if err == nil {
		s.logs.add(name, batches, start)
	}
	return err
}

// observeToEnd reads a partition up to its present end, and returns that.
func (s *site) observeToEnd(name partitionName) int64 {
	end := s.awaitOffset(name, latestOffset)
	s.await("a partition cannot be read to its end", func() error {
		v, err := s.client.describe(s.admin.anyBroker())
		for from := int64(-1); err == nil && from < s.logs.of(name).end; {
			from = s.logs.of(name).end
			err = s.observe(s.client, v, name)
		}
		if reached := s.logs.of(name).end; err == nil && reached < end {
			return fmt.Errorf("%v is read up to offset %d of %d", name, reached, end)
		}
		return err
	})
	return end
}

func (s *site) offset(name partitionName, timestamp int64) (int64, error) {
	addr, epoch, err := s.leaderOf(name)
	if err != nil {
		return 0, err
	}
	return s.client.listOffset(addr, name, epoch, timestamp)
}

func (s *site) awaitOffset(name partitionName, timestamp int64) (offset int64) {
	s.await("a partition tells no offset", func() (err error) {
		offset, err = s.offset(name, timestamp)
		return err
	})
	return offset
}

// readCommitted returns the records that a read_committed consumer gets between two offsets. For a
// compacted topic it returns only the last record of each key. It fails at an open transaction.
func (s *site) readCommitted(t *topic, name partitionName, from, end int64) (map[string]string, error) {
	addr, epoch, err := s.leaderOf(name)
	if err != nil {
		return nil, err
	}
	visible := map[string]string{}
	for next := from; next < end; {
		req := fetchRequest(name, epoch, next)
		req.IsolationLevel = 1
		req.MinBytes = 1
		req.MaxWaitMillis = 500
		resp, err := askBroker[*kmsg.FetchResponse](s.admin, addr, req)
		if err != nil {
			return nil, err
		}
		got := resp.Topics[0].Partitions[0]
		if len(got.RecordBatches) == 0 {
			return nil, fmt.Errorf("%v is stable up to offset %d of %d, and has nothing at %d", name, got.LastStableOffset, end, next)
		}
		for b := range batchesOf(got.RecordBatches) {
			next = b.NextOffset()
			covers := func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
				return t.ProducerID == b.ProducerID() && t.FirstOffset < next
			}
			if b.IsControl() {
				got.AbortedTransactions = slices.DeleteFunc(got.AbortedTransactions, covers)
			} else if b.BaseOffset() < end && !(b.IsTransactional() && slices.ContainsFunc(got.AbortedTransactions, covers)) {
				addVisible(visible, t, b, from)
			}
		}
	}
	return visible, nil
}

func addVisible(visible map[string]string, t *topic, b record.Batch, from int64) {
	for r := range b.Records() {
		if t.isCompacted() {
			visible[string(r.Key)] = fmt.Sprintf("%s at %d", r.Value, r.Offset)
		} else if r.Offset >= from {
			visible[fmt.Sprint(r.Offset)] = string(r.Value)
		}
	}
}
