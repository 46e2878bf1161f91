package controller

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// publishing passes committed images to the components of this node's broker (the publishers). A
// publisher may block forever on a hung disk. So the publishers run on a separate goroutine, for
// which the controller never waits. Changes that arrive while they are busy are merged into one
// delta, so the backlog takes no more memory than an image.
type publishing struct {
	now func() time.Time
	// stepped makes enqueue call the publishers directly, without a goroutine.
	stepped bool
	wake    chan struct{} // wakes the goroutine that calls the publishers
	done    chan struct{}

	image atomic.Pointer[metadata.Image] // the newest image that all publishers have received
	list  []metadata.Publisher           // used only by the goroutine that calls them

	mu    sync.Mutex // guards what follows; not held while a publisher runs
	queue []publication
	inUse bool // a publisher has been added
	// busySince is when the publishers started on the current image, or zero if they are idle.
	busySince time.Time
	waiters   []*publicationWaiter
	closed    bool
}

// publication is an item in the publishing queue: either a change of the metadata, or a publisher
// to add.
type publication struct {
	delta *metadata.Delta
	image *metadata.Image

	publisher metadata.Publisher
	// added receives the result of adding the publisher. It must be buffered.
	added chan error
}

// publicationWaiter is a callback that waits until the publishers have received the metadata up to
// an offset. Only the goroutine that removes the waiter from the list runs the callback, so it runs
// once.
type publicationWaiter struct {
	offset int64
	limit  *time.Timer
	then   func()
}

func newPublishing(o Options, empty *metadata.Image) *publishing {
	p := &publishing{now: o.Now, stepped: o.Stepped, wake: make(chan struct{}, 1), done: make(chan struct{})}
	p.image.Store(empty)
	return p
}

// enqueue queues a publication, and takes ownership of its delta. It does not wait for the
// publishers.
func (p *publishing) enqueue(next publication) {
	p.mu.Lock()
	p.inUse = p.inUse || next.publisher != nil
	last := len(p.queue) - 1
	switch {
	case !p.inUse:
		p.image.Store(next.image)
	case last >= 0 && p.queue[last].delta != nil && next.delta != nil && p.queue[last].delta.Extend(next.delta):
		p.queue[last].image = next.image
	default:
		p.queue = append(p.queue, next)
	}
	p.mu.Unlock()
	if p.stepped {
		p.drain()
	} else {
		wake.Up(p.wake)
	}
}

func (p *publishing) run() {
	defer close(p.done)
	for range p.wake {
		if !p.drain() {
			return
		}
	}
}

// drain passes all queued metadata changes to the publishers. It returns false if p has been
// closed.
func (p *publishing) drain() bool {
	for {
		offset := p.image.Load().Offset()
		p.release(func(w *publicationWaiter) bool { return w.offset <= offset })
		p.mu.Lock()
		closed := p.closed
		if closed || len(p.queue) == 0 {
			p.busySince = time.Time{}
			p.mu.Unlock()
			return !closed
		}
		next := p.queue[0]
		p.queue = slices.Delete(p.queue, 0, 1)
		p.busySince = p.now()
		p.mu.Unlock()
		if next.publisher != nil {
			next.added <- subscribe(&p.list, next.publisher, p.image.Load())
			continue
		}
		publishTo(p.list, next.delta, next.image)
		p.image.Store(next.image)
	}
}

// release removes the waiters for which isDue returns true, and runs their callbacks.
func (p *publishing) release(isDue func(*publicationWaiter) bool) {
	var due []*publicationWaiter
	p.mu.Lock()
	p.waiters = slices.DeleteFunc(p.waiters, func(w *publicationWaiter) bool {
		if !isDue(w) {
			return false
		}
		due = append(due, w)
		return true
	})
	p.mu.Unlock()
	for _, w := range due {
		w.limit.Stop()
		w.then()
	}
}

// close drops the unpublished changes, and waits for a running publisher to return.
func (p *publishing) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.release(func(*publicationWaiter) bool { return true })
	if !p.stepped {
		wake.Up(p.wake)
		<-p.done
	}
}

// subscribe passes the current image to a publisher, and adds the publisher to a list.
func subscribe(list *[]metadata.Publisher, p metadata.Publisher, current *metadata.Image) error {
	delta, err := current.DeltaFromEmpty()
	if err != nil {
		return err
	}
	p.Publish(delta, current)
	*list = append(*list, p)
	return nil
}

func publishTo(list []metadata.Publisher, delta *metadata.Delta, image *metadata.Image) {
	if delta.IsEmpty() {
		return
	}
	for _, p := range list {
		p.Publish(delta, image)
	}
}

// Image returns the newest image that all publishers have received. It does not advance while a
// publisher is blocked.
func (c *Controller) Image() *metadata.Image { return c.publishing.image.Load() }

// AddPublisher subscribes p, a component of the broker, to the metadata. Before AddPublisher
// returns, p gets one delta from the empty image to the newest one. Afterwards p gets every change.
// If p blocks, it delays the broker's other publishers, but not the controller.
func (c *Controller) AddPublisher(ctx context.Context, p metadata.Publisher) error {
	added := make(chan error, 1)
	// Add the publisher through the queue in which committed metadata batches wait to be applied.
	// The publisher's first image then includes all batches that are already in the queue.
	err := c.loader.do(ctx, func() error {
		c.publishing.enqueue(publication{publisher: p, added: added})
		return nil
	})
	if err != nil {
		return err
	}
	select {
	case err := <-added:
		return err
	case <-c.publishing.done:
		return journal.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// AfterPublished runs a callback once this node's broker has applied the metadata that is committed
// now. It runs the callback earlier if the time limit passes or the controller is closed. The
// callback runs exactly once, in any goroutine, and must not block.
func (c *Controller) AfterPublished(limit time.Duration, then func()) {
	p := c.publishing
	w := &publicationWaiter{offset: c.Committed().Offset(), then: then}
	p.mu.Lock()
	waits := !p.closed && p.image.Load().Offset() < w.offset
	if waits {
		w.limit = time.AfterFunc(limit, func() {
			p.release(func(other *publicationWaiter) bool { return other == w })
		})
		p.waiters = append(p.waiters, w)
	}
	p.mu.Unlock()
	if !waits {
		then()
	}
}

// AwaitPublished waits until all publishers have received the currently committed metadata. It has
// no timeout, because it is used at startup, which takes as long as the disks need.
func (c *Controller) AwaitPublished(ctx context.Context) error {
	const noLimit = 365 * 24 * time.Hour
	return c.AwaitPublishedWithin(ctx, noLimit)
}

// AwaitPublishedWithin is like [Controller.AwaitPublished], but stops waiting after limit. That is
// not an error.
func (c *Controller) AwaitPublishedWithin(ctx context.Context, limit time.Duration) error {
	published := make(chan struct{})
	c.AfterPublished(limit, func() { close(published) })
	select {
	case <-published:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// PublishingSince returns when the publishers started on the current image, or zero if they are
// idle.
func (c *Controller) PublishingSince() time.Time {
	c.publishing.mu.Lock()
	defer c.publishing.mu.Unlock()
	return c.publishing.busySince
}
