package share

import (
	"errors"
	"fmt"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/aborted"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

// extent is a range of bytes within the result of a log read.
type extent struct{ at, size int64 }

// headerChunk is how much is read at once to find the headers of batches.
const headerChunk = 4 << 10

// remoteTimeout limits one blocking read from the remote tier. Only background goroutines make such
// reads; fetches never do.
const remoteTimeout = 30 * time.Second

func (p *partition) readOptions(offset int64, maxBytes int, atLeastOne bool) replica.ReadOptions {
	return replica.ReadOptions{
		Offset: offset, MaxBytes: maxBytes, AtLeastOne: atLeastOne,
		LeaderEpoch: replica.NoEpoch, LastFetchedEpoch: replica.NoEpoch, Committed: p.settings().ReadCommitted,
	}
}

// available estimates how many bytes of records a share consumer could acquire now.
func (p *partition) available() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	offset, ok := p.window.Next()
	if !ok {
		return 0
	}
	o := p.readOptions(offset, 0, false)
	// A hung disk counts as 0 bytes.
	bytes, _ := replica.OnDisk(p.replica, func() (int64, error) { return p.replica.Available(&o), nil })
	return bytes
}

// read acquires records, and returns the batches that contain them. If reading fails after the
// records were acquired, they stay locked until their locks expire.
func (p *partition) read(g *flight.Grant, maxBytes int, atLeastOne bool) ([]byte, error) {
	slice, extents, err := p.acquire(g, maxBytes, atLeastOne)
	if slice.Len() == 0 {
		return nil, err
	}
	defer slice.Close()
	var batches []byte
	for _, e := range extents {
		n := len(batches)
		batches = append(batches, make([]byte, e.size)...)
		if got, err := slice.ReadAt(batches[n:], e.at); int64(got) < e.size {
			return nil, fmt.Errorf("%w: %w", replica.ErrStorage, err)
		}
	}
	p.replica.Traffic().BytesOut.Add(int64(len(batches)))
	return batches, nil
}

// acquire acquires records for a share consumer. It reads the log from the first available offset,
// and stops after the first read that yields acquired records, or when a read makes no progress.
func (p *partition) acquire(g *flight.Grant, maxBytes int, atLeastOne bool) (log.Slice, []extent, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer func() {
		if p.window.Changed() || g.Ranges != nil && g.NowMs+p.window.LockMs < p.alarmMs {
			p.work.Wake(nil)
		}
	}()
	p.refresh()
	p.window.Skip(0, p.replica.StartOffset()-1)
	for previous := int64(-1); ; {
		offset, ok := p.window.Next()
		if !ok || offset == previous || p.ctx.Err() != nil || p.ended < p.servesAfter {
			return log.Slice{}, nil, nil
		}
		o := p.readOptions(offset, maxBytes, atLeastOne)
		o.LeaderEpoch = p.leaderEpoch
		if offset < p.replica.LocalStartOffset() {
			o.MaxBytes = min(maxBytes, max(2*p.remoteBytesUsed, minRemoteBytes))
		}
		// Do not block on a hung disk while mu is held. That would stall sessions that also read
		// partitions on healthy disks.
		res, err := p.replica.ReadUnlessHung(o)
		if errors.Is(err, replica.ErrFencedEpoch) { // the leader epoch has changed; the replica will wake the fetch
			err = nil
		}
		// Treat an offset out of range as an empty read. Either the log start offset has just
		// moved, or the group's offset was reset beyond the log end.
		if errors.Is(err, log.ErrOffsetOutOfRange) {
			err = nil
		}
		if res.Pending != nil {
			p.wakeAfter(res.Pending)
		}
		if err != nil || res.Slice.Len() == 0 {
			return log.Slice{}, nil, err
		}
		extents, err := p.scan(g, &res, offset)
		if res.Remote {
			p.remoteBytesUsed = bytesUsed(res.Slice, extents)
		}
		// Return the acquired batches even if the scan has failed partway. The exception is a
		// storage error, because reading them would fail too.
		if extents != nil && !errors.Is(err, replica.ErrStorage) {
			return res.Slice, extents, nil
		}
		res.Slice.Close()
		if err != nil {
			return log.Slice{}, nil, fmt.Errorf("%w: %w", replica.ErrStorage, err)
		}
		previous = offset
	}
}

// minRemoteBytes is the smallest size to which a read from the remote store is reduced.
//
// A share consumer typically asks for 50 MB, but acquires only a few hundred records. A large local
// read is free, because it only describes a range of a file. But every byte of a remote read is
// verified, copied and charged to the quota. So if the consumer used n bytes of one remote read,
// the partition's next remote read is limited to 2n.
const minRemoteBytes = 64 << 10

// bytesUsed returns how much of a read from the log a share consumer has used. It counts the bytes
// up to the end of the last acquired batch, or the whole read if no batch was acquired.
func bytesUsed(slice log.Slice, acquired []extent) int {
	if len(acquired) == 0 {
		return slice.Len()
	}
	last := acquired[len(acquired)-1]
	return int(last.at + last.size)
}

// wakeAfter wakes the waiting ShareFetch requests when a pending remote read completes. It replaces
// any earlier registration, because all these requests wait for the same first available record.
// The caller must hold mu.
func (p *partition) wakeAfter(pending log.Pending) {
	p.forgetPending()
	p.stopPending = pending.Notify(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.wakePolls()
	})
}

// forgetPending cancels the wake-up that wakeAfter has registered for a remote read. The caller
// must hold mu.
func (p *partition) forgetPending() {
	if p.stopPending != nil {
		p.stopPending()
		p.stopPending = nil
	}
}

// scan acquires the available records in the batches of a read, and returns the byte ranges of the
// batches that contain them. It reads only batch headers.
func (p *partition) scan(g *flight.Grant, res *replica.ReadResult, offset int64) (extents []extent, err error) {
	scanner := record.NewScanner(p.replica.RecordsUnlessHung(res), headerChunk)
	defer scanner.Close()
	transactions := trackAborted(res)
	for at, end, more := int64(0), int64(res.Slice.Len()), true; at < end && more; {
		b, size, err := scanner.Header(at, end)
		if err != nil {
			return extents, err
		}
		acquired := false
		if transactions.Next(b) || b.NumRecords() == 0 {
			p.window.Skip(offset, b.LastOffset())
		} else {
			p.window.Skip(offset, b.BaseOffset()-1)
			acquired, more = p.window.Acquire(g, b.BaseOffset(), b.LastOffset())
		}
		if n := len(extents) - 1; acquired && n >= 0 && extents[n].at+extents[n].size == at {
			extents[n].size += size
		} else if acquired {
			extents = append(extents, extent{at, size})
		}
		at, offset = at+size, b.NextOffset()
	}
	return extents, nil
}

func trackAborted(res *replica.ReadResult) *aborted.Tracker {
	listed := make([]aborted.Transaction, len(res.Aborted))
	for i, txn := range res.Aborted {
		listed[i] = aborted.Transaction{ProducerID: txn.ProducerID, FirstOffset: txn.FirstOffset}
	}
	return aborted.NewTracker(listed)
}
