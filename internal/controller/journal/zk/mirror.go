package zk

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/base/wake"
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

	// ordering is held while one announcement is applied, and while requests overtake the announcements. So an announcement is either
	// in the log before such a request, or sees its record. ordering is locked before mu.
	ordering      sync.Mutex
	rereadMarkers bool // an overtaking may have distrusted znodes; ordering guards the field

	line       requestLine
	confirming sync.Map      // the keys are the emptied requests that wait for their deletion
	foundOpen  chan struct{} // tells the protector that strangers can write orders

	changesApplied     chan struct{} // closed by noteChangesApplied
	noteChangesApplied func()

	mu      sync.Mutex // is locked before Engine.mu
	image   *metadata.Image
	topics  map[string]struct{} // changed since the goroutine took the image
	configs map[metadata.ConfigResource]struct{}
	settled *metadata.Image // newest image that is written, except to locked znodes
	stale   bool            // somebody has changed the znodes
	pass    mirrorPass      // the next one

	// Only the goroutine uses the following fields.
	under    *fence     // of the last step
	applying mirrorTask // the announced changes go into the log

	topicsCopy copiedTree
	warned     map[string]struct{}

	configsCopy copiedTree
	clients     clientZnodes // those of configsCopy.written
	root        ownedRoot    // configsPath
	entities    copiedEntities
	sparingEnds <-chan time.Time

	changes      <-chan gozk.Event // the watch on changesPath; nil: it must be read
	changesUnder *fence            // the fence under which the watch was set
	listed       []string          // the announcements at that time
	nextPoll     <-chan time.Time  // nil: the announcements and their ACLs must be looked at
	closingZxid  int64             // the last result of keepConfigsClosed
}

var _ metadata.Publisher = (*Mirror)(nil)

// NewMirror starts a mirror. With an empty store, the mirror ignores what kafka-configs --zookeeper writes. The caller must close the
// mirror before its engine.
func NewMirror(e *Engine, store ConfigStore) *Mirror {
	m := &Mirror{e: e, store: store, log: e.log, wake: make(chan struct{}, 1), done: make(chan struct{}), warned: map[string]struct{}{}}
	m.forgetChanges()
	m.applying.name = "the changes of kafka-configs --zookeeper"
	m.configsCopy = newCopiedTree("Kafka's znodes below " + configsPath)
	m.topicsCopy = newCopiedTree("Kafka's znodes")
	m.entities = newCopiedEntities()
	m.pass.done = make(chan struct{})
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
			if t.Old == nil || t.New == nil { // the znode of the settings comes and goes with its topic
				m.configs[metadata.ConfigResource{Kind: metadata.TopicConfig, Name: t.Name()}] = struct{}{}
			}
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

func (m *Mirror) signal() { wake.Up(m.wake) }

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

func (m *Mirror) run() {
	defer close(m.done)
	for {
		select {
		case <-m.wake:
		case <-m.applying.pauseEnds:
			m.applying.pauseEnds = nil
		case <-m.configsCopy.copying.pauseEnds:
			m.configsCopy.copying.pauseEnds = nil
		case <-m.topicsCopy.copying.pauseEnds:
			m.topicsCopy.copying.pauseEnds = nil
		case <-m.configsCopy.completing.pauseEnds:
			m.configsCopy.tryLeftOutAgain()
			if len(m.entities.newAndUnreadable) > 0 {
				m.changes = nil
			}
		case <-m.topicsCopy.completing.pauseEnds:
			m.topicsCopy.tryLeftOutAgain()
		case <-m.sparingEnds:
		case <-m.nextPoll:
			m.nextPoll = nil
		case <-m.changes:
			m.changes = nil
		case <-m.ctx.Done():
			return
		}
		m.step()
	}
}

// step applies the changes of tools, and writes the copy. Settings come before topics, as in Kafka, unless they are held up.
func (m *Mirror) step() {
	if m.currentImage() == nil {
		return
	}
	endPass := m.beginPass()
	f := m.e.leading()
	if f != m.under {
		m.startOver(f)
	}
	if f == nil {
		endPass()
		return
	}
	start := time.Now()
	applied := m.attempt(&m.applying, func() error { return m.takeChanges(f) })

	m.mu.Lock()
	image, topics, configs := m.image, m.topics, m.configs
	m.forgetChanges()
	if m.stale {
		m.forgetCopy()
	}
	m.stale = false
	m.mu.Unlock()

	if applied {
		m.entities.appliedUntil = start
		m.copyTree(&m.configsCopy, m.root, image, func(w *mirrorWrite, old *metadata.Image) error { return w.copyConfigs(old, image, configs) })
	} else { // the copy would erase a change that is not applied yet
		m.configsCopy.written = nil
	}
	if m.configsCopy.written != nil { // otherwise the end of a pause starts the next step
		m.sparingEnds = m.entities.spared.nextDeadline()
	}
	endPass()
	m.copyTree(&m.topicsCopy, ownedRoot{}, image, func(w *mirrorWrite, old *metadata.Image) error { return w.copyTopics(old, image, topics) })
	if m.configsCopy.written != nil && m.topicsCopy.written != nil && !m.entities.spared.hasUrgent() {
		m.mu.Lock()
		m.settled = image
		m.mu.Unlock()
	}
}

// startOver follows an election. f is nil if this node does not lead; the next leader then reports the failures that are left.
func (m *Mirror) startOver(f *fence) {
	m.under = f
	m.changes = nil
	m.entities = newCopiedEntities()
	m.forgetCopy()
	m.forgetFailure(&m.applying)
	for _, t := range []*copiedTree{&m.configsCopy, &m.topicsCopy} {
		m.forgetFailure(&t.copying)
		m.forgetFailure(&t.completing)
	}
	m.e.c.noteResult(changesPath, nil)
}

func (m *Mirror) forgetCopy() {
	m.topicsCopy.forget()
	m.configsCopy.forget()
	m.doubtConfigs()
}

// doubtConfigs has all settings compared, and corrected soon.
func (m *Mirror) doubtConfigs() {
	m.configsCopy.written = nil
	m.entities.doubtful = true
}
