package zk

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/clock"
	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// Mirror writes the metadata to Kafka 3.9's znodes for people and tools: /brokers/topics, the states of partitions
// and /config. Only the mirror of the active controller writes. It uses the leader's fence and its own goroutine, and
// writes only the newest state. After a failure it warns and retries. Nothing else reads these znodes, except the
// mirror itself: when its node becomes the controller, and when kafka-configs --zookeeper has written into them.
type Mirror struct {
	e       *Engine
	store   ConfigStore
	log     *slog.Logger
	ctx     context.Context
	cancel  context.CancelFunc
	wake    chan struct{}
	done    chan struct{}
	helpers sync.WaitGroup // see RunOrders, ProtectZnodes and confirm

	confirming sync.Map      // the keys are the emptied requests that wait for their deletion
	foundOpen  chan struct{} // tells the protector that strangers can write orders

	changesApplied     chan struct{} // closed by noteChangesApplied
	noteChangesApplied func()

	mu      sync.Mutex // is locked before Engine.mu
	image   *metadata.Image
	topics  map[string]struct{} // changed since the goroutine took the image
	configs map[metadata.ConfigResource]struct{}
	settled *metadata.Image // newest image that is completely written
	stale   bool            // somebody has changed the znodes

	// Only the goroutine uses the following fields.
	written      *metadata.Image // current content of ZooKeeper; nil: unknown, must be read
	lastComplete *metadata.Image // the content without what tools have written since; nil: unknown
	under        *fence          // the fence under which it was written
	root         ownedRoot       // configsPath
	clients      clientZnodes    // those of written
	warned       map[string]struct{}

	changes      <-chan gozk.Event   // the watch on changesPath; nil: it must be read
	changesUnder *fence              // the fence under which the watch was set
	sighted      map[string]sighting // by path, until the copy is correct
	spared       map[string]sighting // by path; see spareUnannounced
	sparingEnds  <-chan time.Time
	usersCreated int64 // the zxid of the creation of usersPath
}

var _ metadata.Publisher = (*Mirror)(nil)

// NewMirror starts a mirror. With an empty store, the mirror ignores what kafka-configs --zookeeper writes. The caller must close the
// mirror before its engine.
func NewMirror(e *Engine, store ConfigStore) *Mirror {
	m := &Mirror{e: e, store: store, log: e.log, wake: make(chan struct{}, 1), done: make(chan struct{}), warned: map[string]struct{}{}}
	m.forgetChanges()
	m.sighted = map[string]sighting{}
	m.foundOpen = make(chan struct{}, 1)
	m.changesApplied = make(chan struct{})
	m.noteChangesApplied = sync.OnceFunc(func() { close(m.changesApplied) })
	m.ctx, m.cancel = context.WithCancel(context.Background())
	e.mu.Lock()
	e.onLead = append(e.onLead, m.signal)
	e.mu.Unlock()
	go m.run()
	return m
}

// Publish implements metadata.Publisher.
func (m *Mirror) Publish(delta *metadata.Delta, image *metadata.Image) {
	m.mu.Lock()
	m.image = image
	// A node that becomes the leader first reads the existing znodes, so others need not collect changes. The
	// goroutine learns that this node leads before it takes the image. So either it takes this image, or this check
	// also sees that this node leads.
	if m.e.leading() != nil {
		for t := range delta.Topics() {
			m.topics[t.Name()] = struct{}{}
		}
		for r := range delta.Configs() {
			m.configs[r] = struct{}{}
		}
	}
	m.mu.Unlock()
	m.signal()
}

// Close stops the mirror.
func (m *Mirror) Close() {
	m.cancel()
	<-m.done
	m.helpers.Wait()
}

func (m *Mirror) signal() { wakeUp(m.wake) }

func (m *Mirror) currentImage() *metadata.Image {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.image
}

// rewrite has the mirror compare all znodes with the metadata.
func (m *Mirror) rewrite() {
	m.mu.Lock()
	m.stale = true
	m.mu.Unlock()
	m.signal()
}

// forgetChanges resets the collected changes. The caller must hold m.mu.
func (m *Mirror) forgetChanges() {
	m.topics, m.configs = map[string]struct{}{}, map[metadata.ConfigResource]struct{}{}
}

const maxMirrorPause = time.Minute

func (m *Mirror) run() {
	defer close(m.done)
	pause := time.Second
	for {
		select {
		case <-m.wake:
		case <-m.sparingEnds:
			m.written = nil
		case <-m.changes:
			m.changes = nil
		case <-m.ctx.Done():
			return
		}
		err := m.step()
		if !errors.Is(err, errChangesWaiting) {
			m.e.c.noteResult("Kafka's znodes", err)
		}
		switch {
		case err == nil:
			pause = time.Second
			continue
		case errors.Is(err, errChangesWaiting):
			m.written = nil // the watch or a signal starts the next step
			continue
		case ended(err) || errors.Is(err, errLost):
			m.written = nil // Lead is called when this node leads again
			continue
		}
		m.written = nil
		m.log.Warn("cannot update Kafka's znodes in ZooKeeper, retrying; only people and tools that read them are affected", "error", err, "retry_in", pause)
		if !clock.Sleep(m.ctx, pause) {
			return
		}
		pause = min(2*pause, maxMirrorPause)
		m.signal()
	}
}

// step writes the changes.
func (m *Mirror) step() error {
	f := m.e.leading()
	if f == nil {
		m.written = nil
		m.e.c.noteResult(changesPath, nil) // the next leader reports what is left
		return nil
	}
	if m.currentImage() == nil {
		return nil
	}
	root, err := f.s.ownRoot(m.ctx, configsPath)
	if err != nil {
		return err
	}
	if root != m.root {
		m.root = root
		m.changes = nil
		m.rewrite()
	}
	if m.store.Write != nil && (m.changes == nil || len(m.changes) > 0 || m.changesUnder != f) {
		if err := m.applyChanges(f); err != nil {
			return err
		}
	}
	m.mu.Lock()
	image, topics, configs := m.image, m.topics, m.configs
	m.forgetChanges()
	if m.stale || m.under != f {
		m.written, m.lastComplete = nil, nil
	}
	m.stale, m.under = false, f
	m.mu.Unlock()
	w := &mirrorWrite{m: m, f: f, s: f.s, ctx: m.ctx, versions: map[string]int32{}}
	if m.written == nil {
		err = w.reconcile(image)
	} else {
		err = w.changes(m.written, image, topics, configs)
		if err == nil {
			err = w.follow(m.clients.advance(m.written, image))
		}
	}
	if err == nil {
		err = w.flush()
	}
	if err != nil {
		return err
	}
	m.written, m.lastComplete = image, image
	for p := range m.sighted { // announced or corrected, so the same data would be a new write
		delete(m.spared, p)
	}
	clear(m.sighted)
	m.mu.Lock()
	m.settled = image
	m.mu.Unlock()
	return nil
}
