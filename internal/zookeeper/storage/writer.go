package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"

	"gregor/internal/base/vfs"
)

// spareBytes is the size of the largest buffer that is reused for the next batch.
const spareBytes = 4 << 20

// batchBytes limits the bytes that are written between two syncs; only the last transaction of a
// batch may extend beyond it. Store.gapIsDamage relies on this bound to recognize a torn write.
const batchBytes = 1 << 20

// padBytes is the remaining preallocated space at which the log file is extended, as in ZooKeeper's
// FilePadding.
const padBytes = 4096

// batch contains the entries that are written to one file and synced together.
type batch struct {
	roll bool  // the batch starts a new log file
	from int64 // the zxid of the first transaction; 0 while the batch is empty
	last int64
	data []byte
}

// writer appends transactions to the log. One goroutine writes and syncs. Transactions that arrive
// meanwhile form the next batch.
type writer struct {
	fs       vfs.FS
	dir      string
	prealloc int64
	durable  func(zxid int64) // called by the writer goroutine after each sync, in order
	failed   func(error)      // called once, when a write or sync fails

	mu   sync.Mutex
	wake sync.Cond
	// queue holds the batches to write. New transactions are added to the last one.
	queue     []batch
	spare     []byte
	synced    sync.Cond // signals a change of durableTo or err
	durableTo int64     // last transaction on disk
	err       error
	closing   bool
	done      chan struct{}

	// Only the writer's own goroutine, w.run, uses the following fields.
	file      vfs.File
	pos, size int64
	scratch   []byte
}

func newWriter(fsys vfs.FS, dir string, prealloc, last int64, durable func(int64), failed func(error)) *writer {
	w := &writer{fs: fsys, dir: dir, prealloc: prealloc, durable: durable, failed: failed, durableTo: last, done: make(chan struct{})}
	w.wake.L = &w.mu
	w.synced.L = &w.mu
	go w.run()
	return w
}

// append queues a copy of a transaction. Transactions are written in the order of the calls.
func (w *writer) append(zxid int64, txn []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return w.err
	}
	if n := len(w.queue); n == 0 || len(w.queue[n-1].data) >= batchBytes {
		w.queue = append(w.queue, batch{from: zxid, data: w.spare[:0]})
		w.spare = nil
		w.wake.Signal()
	}
	b := &w.queue[len(w.queue)-1]
	if b.from == 0 {
		b.from = zxid
	}
	b.last = zxid
	b.data = appendEntry(b.data, txn)
	return nil
}

// roll makes the next transaction start a new file.
func (w *writer) roll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.queue); n > 0 && w.queue[n-1].roll && w.queue[n-1].from == 0 {
		return
	}
	w.queue = append(w.queue, batch{roll: true})
	w.wake.Signal()
}

// wait waits until a transaction is on disk.
func (w *writer) wait(zxid int64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.durableTo < zxid && w.err == nil {
		w.synced.Wait()
	}
	if w.durableTo >= zxid {
		return nil
	}
	return w.err
}

// close writes everything that was appended and stops the goroutine.
func (w *writer) close() error {
	w.mu.Lock()
	w.closing = true
	w.wake.Signal()
	w.mu.Unlock()
	<-w.done
	w.mu.Lock()
	defer w.mu.Unlock()
	if errors.Is(w.err, ErrClosed) {
		return nil
	}
	return w.err
}

func (w *writer) run() {
	defer close(w.done)
	rolling := true // as in ZooKeeper, the first transaction starts a new file
	for {
		w.mu.Lock()
		for len(w.queue) == 0 && !w.closing {
			w.wake.Wait()
		}
		todo := w.queue
		w.queue = nil
		ending := len(todo) == 0
		if ending && w.err == nil {
			w.err = ErrClosed
			w.synced.Broadcast()
		}
		w.mu.Unlock()
		if ending {
			if err := w.finish(true); err != nil {
				w.fail(err)
			}
			return
		}
		for _, b := range todo {
			rolling = rolling || b.roll
			if len(b.data) == 0 {
				continue
			}
			if err := w.commit(b, rolling); err != nil {
				// Never retry. After a failed fsync the kernel may have dropped the dirty pages, so
				// a later fsync could succeed and acknowledge transactions behind a hole.
				w.fail(err)
				_ = w.finish(false)
				return
			}
			rolling = false
			w.mu.Lock()
			if cap(b.data) <= spareBytes {
				w.spare = b.data
			}
			w.durableTo = b.last
			w.synced.Broadcast()
			w.mu.Unlock()
			w.durable(b.last)
		}
	}
}

func (w *writer) fail(err error) {
	w.mu.Lock()
	w.err = fmt.Errorf("cannot write the transaction log: %w", err)
	w.queue = nil
	w.synced.Broadcast()
	err = w.err
	w.mu.Unlock()
	w.failed(err)
}

// commit makes a batch durable. The previous file must be completely on disk before a new one
// starts, so that a crash never leaves a gap between them.
func (w *writer) commit(b batch, roll bool) error {
	if roll || w.file == nil {
		if err := w.finish(true); err != nil {
			return err
		}
		path := filepath.Join(w.dir, logName(b.from))
		f, err := w.fs.Create(path)
		if err != nil {
			return err
		}
		w.file, w.pos, w.size = f, 0, 0
		w.scratch = appendFileHeader(w.scratch[:0], logMagic, logDatabase)
		if err := w.write(w.scratch); err != nil {
			return err
		}
	}
	fresh := w.pos == fileHeaderBytes
	if err := w.allocate(int64(len(b.data))); err != nil {
		return err
	}
	if err := w.write(b.data); err != nil {
		return err
	}
	if err := w.file.Sync(); err != nil {
		return err
	}
	// Syncing a new file does not make its directory entry durable. Without this sync, a power
	// failure could remove the whole file with its acknowledged transactions.
	if fresh {
		return w.fs.SyncDir(w.dir)
	}
	return nil
}

func (w *writer) write(p []byte) error {
	n, err := w.file.WriteAt(p, w.pos)
	w.pos += int64(n)
	w.size = max(w.size, w.pos)
	return err
}

// allocate extends the file in large steps, so that most syncs need not write the file size.
func (w *writer) allocate(n int64) error {
	if w.prealloc <= 0 || w.pos+n+padBytes < w.size {
		return nil
	}
	size := (w.pos + n + padBytes + w.prealloc) / w.prealloc * w.prealloc
	if err := w.file.Truncate(size); err != nil {
		return err
	}
	w.size = size
	return nil
}

// finish closes the current file. If cut is set, it first truncates the unused preallocated space,
// so that the next start has less to read.
func (w *writer) finish(cut bool) error {
	if w.file == nil {
		return nil
	}
	f := w.file
	w.file = nil
	var err error
	if cut && w.size > w.pos {
		if err = f.Truncate(w.pos); err == nil {
			err = f.Sync()
		}
	}
	return errors.Join(err, f.Close())
}
