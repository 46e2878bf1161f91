package log

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log/logio"
)

// OpenFiles counts the open segment files of a node, and requests a sweep of idle files when they
// exceed a limit. This lets a node have more replicas than file descriptors. A log with a nil
// *OpenFiles counts nothing.
type OpenFiles struct {
	n     atomic.Int64
	Limit int64
	// OnOverLimit asks the owner of the logs to close idle files. It is called with locks of a log
	// held, so it must not block.
	OnOverLimit func()

	mu sync.Mutex
	// freed is closed by Swept to wake the goroutines that wait for a descriptor. It is nil if none
	// is waiting.
	freed chan struct{}
}

// await waits until the number of open files is below the limit. If that takes more than a few
// seconds, it returns ErrTooManyFiles, which makes the client retry. The caller must not hold any
// log's lock.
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

// Full reports whether the limit has been reached.
func (o *OpenFiles) Full() bool { return o != nil && o.n.Load() >= o.Limit }

// Swept wakes the goroutines that are waiting for a descriptor. Call it after each pass that closes
// idle files.
func (o *OpenFiles) Swept() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.freed != nil {
		close(o.freed)
		o.freed = nil
	}
}

// awaitDescriptor waits until the number of open segment files is below its limit. It returns at
// once if this segment's file is already open.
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

// IdleFile is the open file of an active segment that has been idle since the previous
// [Maintenance.Sweep].
type IdleFile struct {
	Log     *Log
	s       *segment
	written int64
}

// Sweep releases the memory and descriptors of the sealed segments that were not used since the
// previous sweep. It returns the file of the active segment if that is idle too, and otherwise nil.
// Closing that file is left to the caller, which can first sync the files of many logs at once.
func (l Maintenance) Sweep() *IdleFile {
	list := *l.segments.Load()
	for _, s := range list[:len(list)-1] {
		s.sweep()
	}
	active := list[len(list)-1]
	if !active.idle() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return &IdleFile{l.Log, active, active.written}
}

// Close closes the file, unless it contains records that are not durable. It does nothing if f is
// nil.
//
// Pass synced=true if the whole disk has been synced since Sweep returned f. If synced is false,
// Close flushes the log first. The flush cannot be left for later, because the kernel reliably
// reports a write error only to descriptors that were open when the error happened.
func (f *IdleFile) Close(synced bool) error {
	if f == nil {
		return nil
	}
	if !synced {
		if err := f.Log.Flush(f.Log.EndOffset()); err != nil {
			return err
		}
	}
	f.Log.mu.Lock()
	defer f.Log.mu.Unlock()
	if synced && f.s.written == f.written || f.Log.flush.point.Load() >= f.Log.next {
		f.s.closeIfUnused()
	}
	return nil
}
