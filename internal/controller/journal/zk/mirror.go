package zk

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/base/wake"
	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// Mirror writes the metadata to Kafka 3.9's znodes for people and tools: /brokers/topics, the
// states of partitions and /config. Only the mirror of the active controller writes. It uses the
// leader's fence and its own goroutine, and writes only the newest state. After a failure it warns
// and retries. Nothing else reads these znodes, except the mirror itself: when its node becomes the
// controller, and when kafka-configs --zookeeper has written into them.
type Mirror struct {
	e      *Engine
	store  ConfigStore
	log    *slog.Logger
	ctx    context.Context
	cancel context.CancelFunc
	wake   chan struct{}
	done   chan struct{}
	// helpers tracks the goroutines of RunOrders, ProtectZnodes and confirm.
	helpers sync.WaitGroup

	// ordering serializes the changes of kafka-configs --zookeeper with client requests. It is held
	// while a change notification is applied, and while requests are handled ahead of pending
	// notifications. So a notification either reaches the log before such a request, or finds the
	// request recorded below overtakenPath. ordering is locked before mu.
	ordering sync.Mutex
	// rereadMarkers is true if the list below distrustedPath must be read again, because the method
	// overtake may have added to it. It is guarded by ordering.
	rereadMarkers bool

	queue requestQueue
	// confirming is the set of finished requests whose znodes are scheduled for deletion.
	confirming sync.Map
	// foundOpen notifies the goroutine of ProtectZnodes that everybody can write below /admin.
	foundOpen chan struct{}

	// changesApplied is closed, by noteChangesApplied, when the pending changes of kafka-configs
	// --zookeeper have been applied for the first time.
	changesApplied     chan struct{}
	noteChangesApplied func()

	// mu guards the following fields. It is locked before Engine.mu.
	mu    sync.Mutex
	image *metadata.Image
	// topics and configs record what has changed since the mirror's goroutine last took the image.
	topics  map[string]struct{}
	configs map[metadata.ConfigResource]struct{}
	// settled is the newest image that has been written to all znodes that the brokers may change.
	settled *metadata.Image
	// stale is true if somebody else may have changed the znodes, so that all must be compared.
	stale bool
	// pass lets callers wait for the mirror's next attempt to synchronize the settings below
	// /config.
	pass mirrorPass

	// Only the goroutine uses the following fields.

	// under identifies the leadership in which the mirror last ran. It is nil if this node did not
	// lead.
	under *fence
	// applying is the task that writes announced changes to the metadata log.
	applying mirrorTask

	topicsCopy copiedTree
	warned     map[string]struct{}

	configsCopy copiedTree
	// clients contains the znodes for the quotas and credentials of configsCopy.written.
	clients zkdata.ClientZnodes
	// root identifies the znode /config, so that a replacement is noticed.
	root        ownedRoot
	entities    copiedEntities
	sparingEnds <-chan time.Time

	// changes is the watch on changesPath, or nil if the announcements must be listed again.
	changes      <-chan gozk.Event
	changesUnder *fence // the leadership in which the watch on changesPath was set
	// listed contains the paths of the announcements that existed when the watch was set.
	listed []string
	// nextPoll fires when /config/changes and its ACLs must be checked again. It is nil while that
	// check is due.
	nextPoll <-chan time.Time
	// closingZxid is the zxid at which /config was last protected after being found open. Older
	// announcements are ignored.
	closingZxid int64
}

var _ metadata.Publisher = (*Mirror)(nil)

// NewMirror starts a mirror. With an empty store, the mirror ignores what kafka-configs --zookeeper
// writes. The caller must close the mirror before its engine.
func NewMirror(e *Engine, store ConfigStore) *Mirror {
	m := &Mirror{e: e, store: store, log: e.log, wake: e.signalLead(), done: make(chan struct{}), warned: map[string]struct{}{}}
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
	go m.run()
	return m
}

// Publish implements metadata.Publisher.
func (m *Mirror) Publish(delta *metadata.Delta, image *metadata.Image) {
	m.mu.Lock()
	m.image = image
	// Only the leader collects changes, because a new leader starts by comparing all znodes. No
	// change is missed at an election: step checks the leadership before it takes the image. So
	// either step takes this image, or the check below also sees that this node leads.
	if m.e.leading() != nil {
		for t := range delta.Topics() {
			m.topics[t.Name()] = struct{}{}
			if t.Old == nil || t.New == nil { // a topic's znode below /config is created and deleted with the topic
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

// rewrite schedules a comparison of all mirrored znodes with the metadata.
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

// step applies the pending changes of tools to the metadata, and then writes the metadata to
// Kafka's znodes. As in Kafka, settings are written before topics. A failure with the settings does
// not block the topics.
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
		m.copyTree(&m.configsCopy, m.root, image, func(w *mirrorWrite, old *metadata.Image) error {
			return w.copyConfigs(old, image, configs)
		})
	} else {
		// Do not write below /config, because that could overwrite a change that is not applied
		// yet.
		m.configsCopy.written = nil
	}
	// Wake up when the next wait for a change notification ends. After a failure this timer is not
	// needed, because the retry wakes the mirror.
	if m.configsCopy.written != nil {
		m.sparingEnds = m.entities.spared.nextDeadline()
	}
	endPass()
	m.copyTree(&m.topicsCopy, ownedRoot{}, image, func(w *mirrorWrite, old *metadata.Image) error {
		return w.copyTopics(old, image, topics)
	})
	if m.configsCopy.written != nil && m.topicsCopy.written != nil && !m.entities.spared.hasUrgent() {
		m.mu.Lock()
		m.settled = image
		m.mu.Unlock()
	}
}

// startOver resets the mirror after a change of leadership. f is nil if this node does not lead.
// Reported failures are cleared; if they persist, the new leader reports them again.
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
	m.recheckConfigs()
}

// recheckConfigs makes the mirror compare all znodes below /config, and correct unexpected data
// after only a short wait.
func (m *Mirror) recheckConfigs() {
	m.configsCopy.written = nil
	m.entities.doubtful = true
}
