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

// publishing passes committed images to the broker of this node, in a goroutine of its own. The broker's publishers use its disks,
// so each may block for ever. Neither the loader nor the event loop waits for them. Changes that arrive meanwhile are combined into
// one delta, so they take no more memory than an image does.
type publishing struct {
	now     func() time.Time
	stepped bool          // no goroutine: the publishers run in the caller
	wake    chan struct{} // has room for one signal
	done    chan struct{}

	image atomic.Pointer[metadata.Image] // the newest one that all publishers have
	list  []metadata.Publisher           // used only by the goroutine

	mu        sync.Mutex // guards what follows; not held while a publisher runs
	queue     []publication
	inUse     bool      // a publisher has been added
	busySince time.Time // when the publishers were given the image that they work on; zero if there is none
	waiters   []*publicationWaiter
	closed    bool
}

// publication is a change for all publishers, or a new publisher.
type publication struct {
	delta *metadata.Delta
	image *metadata.Image

	publisher metadata.Publisher
	added     chan error // has room for the result
}

// publicationWaiter waits until the publishers have an offset. Whoever takes it from the list calls then.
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

// enqueue takes over the delta of a publication. It does not wait.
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

// drain publishes until the queue is empty. It returns false after close.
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

// release ends the wait of some waiters.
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

// close drops what is not published yet, and waits for a publisher that runs.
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

// Image returns the newest image that all publishers have received. It stands still while one of them is blocked.
func (c *Controller) Image() *metadata.Image { return c.publishing.image.Load() }

// AddPublisher subscribes a part of the broker to the metadata. Before AddPublisher returns, p gets one delta from the empty image to
// the newest one; after that, every change. A publisher that blocks holds up the other such publishers, but not the controller.
func (c *Controller) AddPublisher(ctx context.Context, p metadata.Publisher) error {
	added := make(chan error, 1)
	err := c.loader.do(ctx, func() error { // after the batches that the journal has passed on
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

// AfterPublished calls then once, in any goroutine: when all publishers have what is committed now, after the limit, or at Close.
// then must not block.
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

// AwaitPublished waits until all publishers have what is committed now. It is for the start, which may take as long as the disks do.
func (c *Controller) AwaitPublished(ctx context.Context) error {
	const noLimit = 365 * 24 * time.Hour
	return c.AwaitPublishedWithin(ctx, noLimit)
}

// AwaitPublishedWithin is AwaitPublished with a limit. To reach the limit is no error.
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

// PublishingSince returns since when the publishers have been working on one image, or zero if they are idle.
func (c *Controller) PublishingSince() time.Time {
	c.publishing.mu.Lock()
	defer c.publishing.mu.Unlock()
	return c.publishing.busySince
}
