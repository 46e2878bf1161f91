package log

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log/logio"
)

// OpenFiles counts the open segment files of all logs of a node, and has idle ones closed before the process reaches its limit:
// a node may have more replicas than it may open files. The methods work on nil, which counts nothing.
type OpenFiles struct {
	n           atomic.Int64
	Limit       int64
	OnOverLimit func() // called when more than limit files are open; locks of a log are held, so it must return at once

	mu    sync.Mutex
	freed chan struct{} // closed after a sweep; nil if nobody waits
}

// await waits until another file may be opened, so that busy logs take turns. The caller holds no lock. Error: ErrTooManyFiles
// after a while; then the client tries again.
func (o *OpenFiles) await() error {
	timer := time.NewTimer(logio.RetryTimeout)
	defer timer.Stop()
	for o.Full() {
		o.mu.Lock()
		if o.freed == nil {
			o.freed = make(chan struct{})
		}
		freed := o.freed
		o.mu.Unlock()
		o.OnOverLimit()
		select {
		case <-freed:
		case <-timer.C:
			return ErrTooManyFiles
		}
	}
	return nil
}

func (o *OpenFiles) Full() bool { return o != nil && o.n.Load() >= o.Limit }

// Swept wakes the waiting goroutines.
func (o *OpenFiles) Swept() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.freed != nil {
		close(o.freed)
		o.freed = nil
	}
}

// awaitDescriptor waits until the segment's file may be opened, unless it is open.
func (s *segment) awaitDescriptor() error {
	if !s.files.Full() {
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

func (o *OpenFiles) opened() {
	if o != nil && o.n.Add(1) > o.Limit {
		o.OnOverLimit()
	}
}

func (o *OpenFiles) closed() {
	if o != nil {
		o.n.Add(-1)
	}
}

// failed turns an error of opening a file into ErrTooManyFiles if no descriptor was free.
func (o *OpenFiles) failed(err error) error {
	if !logio.IsTooManyFiles(err) {
		return err
	}
	if o != nil {
		o.OnOverLimit()
	}
	return fmt.Errorf("%w: %w", ErrTooManyFiles, err)
}

// NearLimit reports whether more than three quarters of the limit are in use.
func (o *OpenFiles) NearLimit() bool { return o.n.Load() > o.Limit*3/4 }

// Sweep releases memory and descriptors of segments that were not used since the last sweep. It flushes the active segment
// before it closes the file: the system reports write errors only to those who have the file open.
func (l Maintenance) Sweep() error {
	f, idle := l.SweepSealed()
	if !idle {
		return nil
	}
	if err := l.Flush(l.EndOffset()); err != nil {
		return err
	}
	f.Close(false)
	return nil
}

// IdleFile is the open file of an active segment that was not used since the last sweep.
type IdleFile struct {
	Log     *Log
	s       *segment
	written int64
}

// SweepSealed sweeps all segments except the active one, and returns that one if it is idle.
func (l Maintenance) SweepSealed() (IdleFile, bool) {
	list := *l.segments.Load()
	for _, s := range list[:len(list)-1] {
		s.sweep()
	}
	active := list[len(list)-1]
	if !active.idle() {
		return IdleFile{}, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return IdleFile{l.Log, active, active.written}, true
}

// Close closes the file, unless it has records that are not on disk. synced says that all records were synced that it had when
// it was found idle.
func (f IdleFile) Close(synced bool) {
	f.Log.mu.Lock()
	defer f.Log.mu.Unlock()
	if synced && f.s.written == f.written || f.Log.flush.point.Load() >= f.Log.next {
		f.s.closeIfUnused()
	}
}
