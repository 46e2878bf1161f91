package replica

import (
	"cmp"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// ErrLeftBehind is the ErrStorage that [OnDisk] returns when it stops waiting for a call on a hung
// disk. The call may still take effect.
var ErrLeftBehind = fmt.Errorf("%w, and the call has not returned", errDiskHung)

// OnDisk runs a call that needs the disk of a replica. If the disk hangs, OnDisk abandons the call
// and returns ErrLeftBehind. Use it wherever a blocked caller would stall replicas on healthy
// disks: in a coordinator, while writing transaction markers, or under a shared lock.
//
// An abandoned call may still take effect, so the caller must not reuse the memory that it passed
// to the call. The replica refuses all work until the abandoned call has returned. Otherwise, for
// example, an abandoned write of a transaction marker could land after its retry, and end the
// producer's next transaction.
//
// With only one log directory there are no other disks to protect, so OnDisk runs the call
// directly.
func OnDisk[T any](p *Partition, call func() (T, error)) (T, error) {
	return onDisk(p, call, func(T) {})
}

// onDisk is like OnDisk, but passes the late result of an abandoned call to discard.
func onDisk[T any](p *Partition, call func() (T, error), discard func(T)) (none T, _ error) {
	if !p.manager.o.SeveralDisks {
		return call()
	}
	if p.diskHangs() {
		return none, cmp.Or(p.checkDisk(), p.errorf(errDiskHung))
	}
	var result T
	var err error
	// The call may return just as the disk is found to hang. Whichever goroutine sets this flag
	// first decides whether the result is returned or discarded.
	var settled atomic.Bool
	ended := p.awaitDisk(func() {
		result, err = call()
		if settled.Swap(true) {
			discard(result)
			p.leftBehind.Add(-1)
		}
	})
	if ended {
		return result, err
	}
	p.leftBehind.Add(1)
	if settled.Swap(true) {
		p.leftBehind.Add(-1)
		return result, err
	}
	return none, p.errorf(ErrLeftBehind)
}

// awaitDisk runs the work function on another goroutine, and waits until the function returns or
// the replica's disk hangs.
//
// During the last step of a move between log directories, a hung target disk can block the function
// as well. That step may begin in the middle of the wait, but rarely does, so the target disk is
// checked only once a second.
func (p *Partition) awaitDisk(work func()) (ended bool) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	for !p.diskHangs() {
		select {
		case <-done:
			return true
		case <-p.watchdog().Hangs():
		case <-time.After(time.Second):
		}
	}
	return false
}

// ReadUnlessHung is like Read, but stops waiting if the disk hangs, as [OnDisk] does.
func (p *Partition) ReadUnlessHung(o ReadOptions) (ReadResult, error) {
	return onDisk(p, func() (ReadResult, error) { return p.Read(o) }, func(late ReadResult) { late.Slice.Close() })
}

// RecordsUnlessHung returns a reader for the records of a result. Its reads stop waiting if the
// disk hangs, as [OnDisk] does.
func (p *Partition) RecordsUnlessHung(result *ReadResult) io.ReaderAt {
	if !p.manager.o.SeveralDisks || result.Remote {
		return result.Slice
	}
	return diskReader{p, result.Slice}
}

type diskReader struct {
	p    *Partition
	file io.ReaderAt
}

func (r diskReader) ReadAt(b []byte, position int64) (int, error) {
	own := make([]byte, len(b))
	n, err := OnDisk(r.p, func() (int, error) { return r.file.ReadAt(own, position) })
	return copy(b, own[:n]), err
}
