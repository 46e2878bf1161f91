package log

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// openFiles counts the open segment files of all logs of a node, and has idle ones closed before the process reaches its limit:
// a node may have more replicas than it may open files. The methods work on nil, which counts nothing.
type openFiles struct {
	n           atomic.Int64
	limit       int64
	onOverLimit func() // called when more than limit files are open; locks of a log are held, so it must return at once

	mu    sync.Mutex
	freed chan struct{} // closed after a sweep; nil if nobody waits
}

// await waits until another file may be opened, so that busy logs take turns. The caller holds no lock. Error: ErrTooManyFiles
// after a while; then the client tries again.
func (o *openFiles) await() error {
	timer := time.NewTimer(retryTimeout)
	defer timer.Stop()
	for o.full() {
		o.mu.Lock()
		if o.freed == nil {
			o.freed = make(chan struct{})
		}
		freed := o.freed
		o.mu.Unlock()
		o.onOverLimit()
		select {
		case <-freed:
		case <-timer.C:
			return ErrTooManyFiles
		}
	}
	return nil
}

func (o *openFiles) full() bool { return o != nil && o.n.Load() >= o.limit }

// swept wakes the waiting goroutines.
func (o *openFiles) swept() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.freed != nil {
		close(o.freed)
		o.freed = nil
	}
}

// mayOpen waits until the segment's file may be opened, unless it is open.
func (s *segment) mayOpen() error {
	if !s.files.full() {
		return nil
	}
	s.mu.Lock()
	open := s.file != nil
	s.mu.Unlock()
	if open {
		return nil
	}
	return s.files.await()
}

func (o *openFiles) opened() {
	if o != nil && o.n.Add(1) > o.limit {
		o.onOverLimit()
	}
}

func (o *openFiles) closed() {
	if o != nil {
		o.n.Add(-1)
	}
}

// failed turns an error of opening a file into ErrTooManyFiles if no descriptor was free.
func (o *openFiles) failed(err error) error {
	if !isTooManyFiles(err) {
		return err
	}
	if o != nil {
		o.onOverLimit()
	}
	return fmt.Errorf("%w: %w", ErrTooManyFiles, err)
}
