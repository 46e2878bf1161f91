package controller

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// loader receives the committed batches of the metadata log as a journal.Handler, and turns them
// into images. It runs in one goroutine that does no disk I/O. If it falls behind, it applies all
// waiting batches in one step.
//
// It also tells the controller when the log's leader changes, but first delivers the images that
// precede the change.
type loader struct {
	log       *slog.Logger
	clusterID string
	// onImage is called with each new image, after the publishers. It takes ownership of the delta.
	onImage  func(*metadata.Delta, *metadata.Image)
	onLead   func(t tenure, image *metadata.Image, inTxn bool)
	onFollow func(epoch, leader int32)
	onFail   func(error)
	saver    saver
	tenures  tenures
	// stepped is true if the loader has no goroutine, and is driven by Controller.StepLoader.
	stepped bool

	mu     sync.Mutex // guards queue and closed
	queue  []any      // each item is a []journal.Batch or a func() error
	closed bool
	wake   chan struct{} // wakes the goroutine; see wake.Up
	done   chan struct{}

	image atomic.Pointer[metadata.Image] // the newest committed image
	// publishers receive each new image directly from the loader's goroutine. No other goroutine
	// uses this field.
	publishers []metadata.Publisher
	delta      *metadata.Delta // changes since image; nil if there are none
	// inTxn is true while a metadata transaction is open (KIP-868). No image is published during a
	// transaction.
	inTxn bool
	ended bool
	last  journal.Batch // newest batch in delta, without its values
}

func newLoader(clusterID string, log *slog.Logger) *loader {
	l := &loader{log: log, clusterID: clusterID, wake: make(chan struct{}, 1), done: make(chan struct{})}
	l.image.Store(metadata.NewImage(clusterID))
	return l
}

// Load implements journal.Handler. It reads the snapshot at once, because its values are only valid
// during the call.
func (l *loader) Load(s journal.Snapshot) error {
	delta := metadata.NewDelta(metadata.NewImage(l.clusterID))
	for value, err := range s.Values {
		if err != nil {
			return err
		}
		r, err := metadata.Parse(value)
		if err == nil {
			err = delta.Apply(r.Record)
		}
		if err != nil {
			return fmt.Errorf("cannot read the metadata snapshot at offset %d: %w", s.LastOffset, err)
		}
	}
	image := delta.Image(s.LastOffset, s.Epoch)
	l.enqueue(func() error { return l.replace(image) })
	return nil
}

// Commit implements journal.Handler.
func (l *loader) Commit(batches []journal.Batch) error {
	l.enqueue(batches)
	return nil
}

// Lead implements journal.Handler.
func (l *loader) Lead(epoch int32, nextOffset int64) {
	t := l.tenures.begin(epoch, nextOffset)
	l.enqueue(func() error {
		image := l.image.Load()
		// The records of an open metadata transaction (KIP-868) are in the log, but not in the
		// image. Advance the image's offset past them, to the end of the log.
		if l.inTxn {
			image = metadata.NewDelta(image).Image(l.last.LastOffset, l.last.Epoch)
		}
		l.onLead(t, image, l.inTxn)
		return nil
	})
}

// Follow implements journal.Handler.
func (l *loader) Follow(epoch int32, leader int32) {
	// Revoke the right to append immediately. If that waited for the queued call, the controller
	// could still append after this node has lost the leadership.
	l.tenures.end()
	l.enqueue(func() error { l.onFollow(epoch, leader); return nil })
}

// Fail implements journal.Handler.
func (l *loader) Fail(err error) {
	l.enqueue(func() error { return err })
}

func (l *loader) enqueue(item any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}
	l.queue = append(l.queue, item)
	wake.Up(l.wake)
}

// do runs f in the loader's goroutine and waits for it.
func (l *loader) do(ctx context.Context, f func() error) error {
	answer := make(chan error, 1)
	l.enqueue(func() error { answer <- f(); return nil })
	if l.stepped {
		l.step()
	}
	select {
	case err := <-answer:
		return err
	case <-l.done:
		return journal.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *loader) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	wake.Up(l.wake)
	if l.stepped {
		l.step()
	}
	<-l.done
}

func (l *loader) run() {
	for range l.wake {
		if !l.turn() {
			return
		}
	}
}

// turn handles everything in the queue. It reports whether the loader is still running.
func (l *loader) turn() bool {
	l.mu.Lock()
	queue, closed := l.queue, l.closed
	l.queue = nil
	l.mu.Unlock()
	if !closed {
		err := l.work(queue)
		if err == nil {
			return true
		}
		l.onFail(err)
	}
	l.ended = true
	l.saver.wait()
	close(l.done)
	return false
}

func (l *loader) work(queue []any) error {
	for _, item := range queue {
		switch item := item.(type) {
		case []journal.Batch:
			for _, b := range item {
				if err := l.add(b); err != nil {
					return fmt.Errorf("cannot apply the metadata log at offset %d: %w", b.Offset, err)
				}
			}
		case func() error:
			// Publish the batches applied so far before calling the queued function. The function
			// may make this node the active controller, and an active controller must start from an
			// image with all committed records.
			l.publish()
			if err := item(); err != nil {
				return err
			}
		}
	}
	l.publish()
	return nil
}

// add applies a batch to the delta.
func (l *loader) add(b journal.Batch) error {
	if l.delta == nil {
		l.delta = metadata.NewDelta(l.image.Load())
	}
	records := make([]metadata.Versioned, len(b.Values))
	for i, value := range b.Values {
		r, err := metadata.Parse(value)
		if err != nil {
			return err
		}
		records[i] = r
	}
	if slices.ContainsFunc(records, l.reusesTopicID) {
		// A record in this batch reuses the id of a deleted topic, so the deletion must be
		// published first. Publish now rather than in the middle of the batch. A published image
		// may become a snapshot, and a snapshot must not contain half a batch.
		l.beginDelta()
	}
	for _, r := range records {
		switch r.Record.(type) {
		case *metadata.BeginTransactionRecord:
			l.beginDelta()
			l.inTxn = true
		case *metadata.EndTransactionRecord:
			l.inTxn = false
		case *metadata.AbortTransactionRecord:
			l.delta, l.inTxn = metadata.NewDelta(l.image.Load()), false
		default:
			if err := l.delta.Apply(r.Record); err != nil {
				return err
			}
		}
	}
	b.Values = nil
	l.last = b
	l.saver.grow(b.SizeBytes)
	return nil
}

// reusesTopicID reports whether r restores a topic that the current delta has deleted. The delta
// must then be published before r is applied, because it can hold only one change for each topic
// id. Otherwise the brokers would never see the deletion, and would keep the old logs.
func (l *loader) reusesTopicID(r metadata.Versioned) bool {
	created, ok := r.Record.(*metadata.TopicRecord)
	return ok && l.delta.Topic(created.TopicID) != nil
}

// beginDelta publishes the accumulated changes, and starts a new delta. While a metadata
// transaction is open, it keeps the current delta instead.
func (l *loader) beginDelta() {
	l.publish()
	if l.delta == nil {
		l.delta = metadata.NewDelta(l.image.Load())
	}
}

// publish passes the delta to the publishers, unless a transaction is open.
func (l *loader) publish() {
	if l.delta == nil || l.inTxn {
		return
	}
	delta := l.delta
	l.delta = nil
	l.notify(delta, delta.Image(l.last.LastOffset, l.last.Epoch))
	l.saver.maybeSave(l.image.Load(), l.last.TimestampMs)
}

// saveAgain retries a failed write of a metadata snapshot, using the newest image.
func (l *loader) saveAgain() {
	l.enqueue(func() error {
		l.saver.maybeSave(l.image.Load(), l.last.TimestampMs)
		return nil
	})
}

func (l *loader) notify(delta *metadata.Delta, image *metadata.Image) {
	publishTo(l.publishers, delta, image)
	l.image.Store(image)
	l.onImage(delta, image)
}

// replace replaces the current image with an image loaded from a snapshot. That happens at startup,
// or if this node lacks a part of the log. The current delta is older than the snapshot, and is
// dropped.
func (l *loader) replace(image *metadata.Image) error {
	l.delta, l.inTxn = nil, false
	before := l.image.Load()
	if missed := metadata.MissedTrash(before, image); !missed.IsEmpty() {
		l.notify(missed, missed.Image(before.Offset(), before.Epoch()))
	}
	delta := metadata.DeltaBetween(l.image.Load(), image)
	l.notify(delta, delta.Image(image.Offset(), image.Epoch()))
	return nil
}
