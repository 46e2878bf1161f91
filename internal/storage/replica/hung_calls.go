package replica

import (
	"cmp"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// ErrLeftBehind is the ErrStorage of a call that has begun, and may still have its effect.
var ErrLeftBehind = fmt.Errorf("%w, and the call has not returned", errDiskHung)

// OnDisk makes a call that needs the disk of a replica, for a caller on which replicas of other disks depend: a coordinator, the sender
// of markers, or the holder of a shared lock. If the disk hangs, OnDisk leaves the call behind, and returns ErrLeftBehind.
//
// That call may still have its effect, so the caller must not use its arguments again. The replica refuses all work until the call has
// returned. Therefore a repetition cannot overtake it: a late marker would end the producer's next transaction.
//
// A broker with only one disk has nothing else to serve, and saves the goroutine.
func OnDisk[T any](p *Partition, call func() (T, error)) (T, error) {
	return onDisk(p, call, func(T) {})
}

// onDisk is OnDisk, and gives a result that comes too late to discard.
func onDisk[T any](p *Partition, call func() (T, error), discard func(T)) (none T, _ error) {
	if !p.manager.o.SeveralDisks {
		return call()
	}
	if p.diskHangs() {
		return none, cmp.Or(p.checkDisk(), p.errorf(errDiskHung))
	}
	var result T
	var err error
	var settled atomic.Bool // by the end of the call or by the hang, whichever comes first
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

// awaitDisk is [vfs.Watchdog.Await] for a replica. The last step of a move can begin at any time, and then the work depends on a second
// disk. That is rare, so awaitDisk only looks for it once a second.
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

// ReadUnlessHung is Read by the rules of OnDisk.
func (p *Partition) ReadUnlessHung(o ReadOptions) (ReadResult, error) {
	return onDisk(p, func() (ReadResult, error) { return p.Read(o) }, func(late ReadResult) { late.Slice.Close() })
}

// RecordsUnlessHung reads the slice of a result by the rules of OnDisk.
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
