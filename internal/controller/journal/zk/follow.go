package zk

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/base/clock"
	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"

	gozk "github.com/go-zookeeper/zk"
)

// position records how much of the log this node has delivered to its handler.
type position struct {
	// entry is the number of the last delivered znode, or 0.
	entry int64
	// end is the offset of the next record.
	end int64
	// epoch is the leader epoch of the last delivered batch.
	epoch  int32
	begins []place
}

// place pairs the number of a znode in the metadata log with the offset of its first batch. A znode
// that begins in the middle of a batch has no place.
type place struct{ entry, offset int64 }

func corrupt(err error) error { return fmt.Errorf("%w: %w", journal.ErrCorrupt, err) }

// readHead reads and parses /gregor/head. A missing or invalid znode is reported as a corrupt log.
func (e *Engine) readHead(s *session) (head, znode, error) {
	n, err := s.get(e.ctx, headPath)
	if err != nil {
		return head{}, n, e.explain(headPath, err)
	}
	h, err := parseHead(n.data)
	if err != nil {
		return h, n, corrupt(err)
	}
	return h, n, nil
}

// watchHead sets a watch on /gregor/head, and delivers the newly committed batches to the handler.
func (e *Engine) watchHead(s *session) (<-chan gozk.Event, error) {
	n, err := s.getW(e.ctx, headPath)
	if err != nil {
		return nil, e.explain(headPath, err)
	}
	e.watchedHead.Store(n.stat.Mzxid)
	return n.watch, e.catchUp(s, n)
}

// pollHead periodically reads /gregor/head. If a follower finds a change that its watch has not
// reported, pollHead signals the given channel.
//
// ZooKeeper silently drops a watch if the client may not read the znode at the time of a change.
// Without polling, an ACL that was wrong for a moment would cut a broker off from the metadata
// forever.
func (e *Engine) pollHead(ctx context.Context, s *session, missed chan struct{}) {
	for clock.Sleep(ctx, retryAfter) {
		n, err := s.get(ctx, headPath)
		if e.leading() != nil {
			// The active controller writes the log itself, so it cannot miss a change. It polls
			// only to learn whether a wrong ACL denies it access. Such an ACL locks out the brokers
			// too, and makes them seem dead. Once it is repaired, the controller must give them
			// time to return before it fences them.
			e.c.noteAccess(err)
			continue
		}
		if errors.Is(err, gozk.ErrNoAuth) || err == nil && n.stat.Mzxid > e.watchedHead.Load() {
			wake.Up(missed)
		}
	}
}

// catchUp delivers the committed batches that the handler does not have yet. n is the znode
// /gregor/head, which stores where the log ends.
func (e *Engine) catchUp(s *session, n znode) error {
	for {
		h, err := parseHead(n.data)
		if err != nil {
			return corrupt(err)
		}
		// The end of the log in /gregor/head only moves forward, and a read never returns older
		// data than an earlier read (see Client.live). So if the end has moved back, ZooKeeper has
		// lost committed records. Stop, because this node has already applied those records, and
		// new records would reuse their offsets.
		if h.Last < e.position.entry || h.EndOffset < e.position.end || h.Epoch < e.head.Epoch {
			return corrupt(fmt.Errorf(
				"znode %s is older than before: it has offset %d, znode %d, epoch %d, but this node has offset %d, znode %d, epoch %d. This is another ZooKeeper, or it was restored from a backup",
				headPath, h.EndOffset, h.Last, h.Epoch, e.position.end, e.position.entry, e.head.Epoch))
		}
		missed, err := e.deliver(s, h)
		if err != nil {
			return err
		}
		if !missed {
			e.setHead(h, n.stat.Version)
			return nil
		}
		// The oldest znodes of the log were deleted while this node read them. Read /gregor/head
		// again to learn where the log starts now.
		if n, err = s.get(e.ctx, headPath); err != nil {
			return e.explain(headPath, err)
		}
	}
}

// setHead makes h the current head of the log. All batches up to h must have been delivered to the
// handler.
func (e *Engine) setHead(h head, version int32) {
	e.head, e.headVersion = h, version
	for len(e.position.begins) > 1 && e.position.begins[1].entry <= h.First {
		e.position.begins = e.position.begins[1:]
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.status.Committed, e.status.LeaderCommitted = h.EndOffset, h.EndOffset
	if e.fence == nil {
		e.status.EndOffset = h.EndOffset
	}
	if h.Snapshot != nil {
		e.status.Snapshot = h.Snapshot.LastOffset + 1
		e.status.StartOffset = max(e.status.StartOffset, h.Snapshot.LastOffset+1)
	}
	e.notify()
}

// deliver passes the metadata log to the handler, up to the end recorded in h. It starts with the
// snapshot if this node needs it. It returns true if a needed znode is gone because the leader has
// trimmed the log meanwhile. The caller must then read /gregor/head again.
func (e *Engine) deliver(s *session, h head) (missed bool, err error) {
	if e.position.entry < h.First-1 {
		if h.Snapshot == nil {
			return false, corrupt(fmt.Errorf("znode %s: the log starts with znode %d, but there is no snapshot", headPath, h.First))
		}
		if h.Snapshot.LastOffset >= e.position.end {
			if missed, err := e.load(s, h); missed || err != nil {
				return missed, err
			}
		}
		e.position.entry, e.position.begins = h.First-1, nil
	}
	var partial []byte
	for first := e.position.entry + 1; first <= h.Last; first += window {
		last := min(first+window-1, h.Last)
		data, err := e.readEntries(s, first, last)
		if errors.Is(err, gozk.ErrNoNode) {
			return e.hasMoved(s, first, err)
		}
		if err != nil {
			return false, err
		}
		var batches []journal.Batch
		for i, d := range data {
			if len(partial) == 0 && len(d) > 0 {
				e.begins(first+int64(i), d)
			}
			if partial, batches, err = e.decode(append(partial, d...), first+int64(i), batches); err != nil {
				return false, err
			}
		}
		if err := e.commit(batches); err != nil {
			return false, err
		}
		// A large batch spans several znodes. Advance only at the end of a batch, so that a retry
		// never starts to decode in the middle of a batch.
		if len(partial) == 0 {
			e.position.entry = last
		}
	}
	if len(partial) > 0 || e.position.end != h.EndOffset {
		return false, corrupt(
			fmt.Errorf("according to znode %s the log ends at offset %d with znode %d, but it ends at offset %d with %d bytes left over",
				headPath, h.EndOffset, h.Last, e.position.end, len(partial)))
	}
	return false, nil
}

// window is the largest number of log or snapshot znodes that are read or written concurrently.
const window = 64

// begins records that a znode of the metadata log starts with a new batch, so that the log can be
// trimmed there after a snapshot. The entry argument is the znode's number.
func (e *Engine) begins(entry int64, data []byte) {
	if len(data) < record.HeaderSize {
		return // the short znode is reported later, when it is decoded
	}
	p := place{entry, record.Batch(data).BaseOffset()}
	if n := len(e.position.begins); n == 0 || e.position.begins[n-1].entry < entry {
		e.position.begins = append(e.position.begins, p)
	}
}

// hasMoved is called when a znode of the metadata log is missing. It returns true if the log's
// start has advanced past the given znode number. The leader has then deleted the oldest znodes
// after a snapshot, which is normal. Otherwise the log is corrupt, and hasMoved returns an error.
func (e *Engine) hasMoved(s *session, first int64, gone error) (missed bool, err error) {
	now, _, err := e.readHead(s)
	if err != nil {
		return false, err
	}
	if now.First > first {
		return true, nil
	}
	return false, corrupt(fmt.Errorf("%w; it was deleted by somebody else", gone))
}

// readEntries reads several znodes of the log at the same time.
func (e *Engine) readEntries(s *session, first, last int64) ([][]byte, error) {
	data := make([][]byte, last-first+1)
	err := parallel(len(data), window, func(i int) error {
		n, err := s.get(e.ctx, entryPath(first+int64(i)))
		data[i] = n.data
		if err != nil && !ended(err) {
			err = fmt.Errorf("znode %s: %w", e.c.path(entryPath(first+int64(i))), err)
		}
		return err
	})
	return data, err
}

// decode decodes the complete batches at the start of data, and appends them to batches. The last
// batch may continue in the next znode. Its bytes are then returned as rest.
func (e *Engine) decode(data []byte, entry int64, batches []journal.Batch) (rest []byte, _ []journal.Batch, err error) {
	first := true
	for len(data) > 0 {
		if len(data) < record.HeaderSize {
			return data, batches, nil
		}
		size, err := batchSize(data)
		if err != nil {
			return nil, nil, e.badEntry(entry, err)
		}
		if len(data) < size {
			return data, batches, nil
		}
		b, err := e.decodeBatch(record.Batch(data[:size:size]), entry)
		if err != nil {
			return nil, nil, err
		}
		data = data[size:]
		if b == nil {
			continue // the snapshot already covers this batch
		}
		if first {
			b.SizeBytes, first = b.SizeBytes+znodeCostBytes, false
		}
		batches = append(batches, *b)
	}
	return nil, batches, nil
}

// batchSize returns the size of the batch at the start of data, according to its header. data must
// have the whole header.
func batchSize(data []byte) (int, error) {
	size, err := record.SizeOf(data)
	switch magic := data[magicAt]; {
	case err != nil:
		return 0, err
	case magic != record.Magic:
		return 0, fmt.Errorf("batch has unsupported format %d", magic)
	case size < record.HeaderSize || size > journal.MaxBatchBytes:
		return 0, fmt.Errorf("batch has an invalid size of %d bytes", size)
	}
	return int(size), nil
}

// decodeBatch checks and decodes a batch, and advances e.position past it. It returns nil for a
// batch that the loaded snapshot already covers.
func (e *Engine) decodeBatch(raw record.Batch, entry int64) (*journal.Batch, error) {
	if err := raw.CheckCRC(); err != nil {
		return nil, e.badEntry(entry, err)
	}
	if raw.NextOffset() <= e.position.end {
		return nil, nil
	}
	if raw.BaseOffset() != e.position.end || raw.LeaderEpoch() < e.position.epoch {
		return nil, e.badEntry(entry, fmt.Errorf("batch at offset %d of epoch %d follows offset %d of epoch %d",
			raw.BaseOffset(), raw.LeaderEpoch(), e.position.end, e.position.epoch))
	}
	b, err := journal.Decode(raw)
	if err != nil {
		return nil, e.badEntry(entry, err)
	}
	e.position.end, e.position.epoch = raw.NextOffset(), raw.LeaderEpoch()
	return &b, nil
}

func (e *Engine) badEntry(entry int64, err error) error {
	return corrupt(fmt.Errorf("znode %s: %w", e.c.path(entryPath(entry)), err))
}

// commit passes batches to the handler.
func (e *Engine) commit(batches []journal.Batch) error {
	if len(batches) == 0 {
		return nil
	}
	if err := e.handler.Commit(batches); err != nil {
		return fmt.Errorf("%w: %w", errHandler, err)
	}
	return nil
}

// magicAt is the position of the format version in a batch.
const magicAt = 16
