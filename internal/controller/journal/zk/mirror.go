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

// Mirror copies the metadata to the znodes that Kafka 3.9 uses, for people and tools to read:
// /brokers/topics, the partition states and /config.
//
// Only the active controller writes them, and each write checks that it is still active. A separate
// goroutine writes the newest state, and warns and retries after a failure.
//
// In gregor, only the Mirror reads these znodes. It does so when its node becomes the controller,
// and when kafka-configs --zookeeper has changed them.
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

	// ordering keeps an older change by kafka-configs --zookeeper from undoing a newer client
	// request. The mutex is held during each of these operations:
	//   - Applying a change notification of kafka-configs.
	//   - Handling a client request while notifications are pending, and recording the request in a
	//     znode below overtakenPath.
	//
	// So either the notification is applied first, or the code that applies it sees the recorded
	// request. Lock this mutex before mu.
	ordering sync.Mutex
	// rereadMarkers is true if more config znodes may have been marked as untrusted, so that the
	// children of distrustedPath must be read again. It is guarded by Mirror.ordering.
	rereadMarkers bool

	queue requestQueue
	// confirming contains the admin requests that tools wrote to ZooKeeper, once they are finished
	// and their znodes await deletion.
	confirming sync.Map
	// foundOpen is signaled when the ACLs below /admin turn out to let everybody write. It wakes
	// the goroutine that protects the znodes (ProtectZnodes).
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
	// settled is the newest image that has been written to ZooKeeper completely, except for znodes
	// that the brokers are not allowed to change.
	settled *metadata.Image
	// stale is true if somebody else may have changed the znodes, so that all must be compared.
	stale bool
	// pass lets callers wait for the mirror's next attempt to synchronize the settings below
	// /config.
	pass mirrorPass

	// Only the goroutine of Mirror.run uses the following fields.

	// under is the controller term in which the Mirror last ran, or nil if this node was not the
	// active controller.
	under *fence
	// applying is the task that writes the changes of kafka-configs --zookeeper to the metadata
	// log.
	applying mirrorTask

	topicsCopy copiedTree
	warned     map[string]struct{}

	configsCopy copiedTree
	// clients contains the znodes for quotas and SCRAM credentials, as of the image that was last
	// written to /config.
	clients zkdata.ClientZnodes
	// root identifies the znode /config, to detect that somebody has deleted and recreated it.
	root        ownedRoot
	entities    copiedEntities
	sparingEnds <-chan time.Time

	// changes is the watch on /config/changes, or nil if the change notifications there must be
	// listed again.
	changes <-chan gozk.Event
	// changesUnder is the controller term in which the watch on /config/changes was set.
	changesUnder *fence
	// listed contains the paths of the notifications that were in /config/changes when its watch
	// was set.
	listed []string
	// nextPoll fires when /config/changes and its ACLs must be checked again. A nil channel means
	// that the check is due now.
	nextPoll <-chan time.Time
	// If /config is found to be writable by everybody, the controller restricts its ACLs.
	// closingZxid is the zxid at which that last happened. Older change notifications are ignored,
	// because anybody may have written them.
	closingZxid int64
}

var _ metadata.Publisher = (*Mirror)(nil)

// NewMirror starts copying the metadata to Kafka's znodes. If the store argument is the zero value,
// changes made with kafka-configs --zookeeper are ignored. The caller must close the Mirror before
// closing e.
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
	// Only the active controller tracks which topics and configs have changed. A newly elected
	// controller starts by comparing all znodes with m.image.
	//
	// No change is missed during an election. Mirror.step reads m.image for the comparison only
	// after this node has become the active controller. So every change is either in the compared
	// image, or is tracked here.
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

// rewrite makes the mirror's goroutine compare all its znodes with the metadata, and correct those
// that differ.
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

// step first applies the changes made with kafka-configs --zookeeper to the metadata. It then
// copies the metadata to Kafka's znodes. As in Kafka, settings are written before topics. The
// topics are written even if writing the settings fails.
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
		// A change that kafka-configs --zookeeper has made below /config may not be in the metadata
		// yet. Write nothing there, so as not to overwrite it.
		m.configsCopy.written = nil
	}
	// A config znode that differs from the metadata is overwritten only after a delay, in case
	// kafka-configs has changed it and is about to send a notification. Set a timer for the first
	// such delay to end. If /config was not written above, a retry follows anyway.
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

// startOver resets the mirror after the active controller has changed. f is this node's new term as
// controller, or nil if it is not active. Reported failures are cleared, because the new controller
// reports those that persist.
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

// recheckConfigs makes the mirror compare all znodes below /config with the metadata, and correct
// them. A difference may be a change by kafka-configs --zookeeper, so the mirror first waits
// briefly for that tool's notification.
func (m *Mirror) recheckConfigs() {
	m.configsCopy.written = nil
	m.entities.doubtful = true
}
