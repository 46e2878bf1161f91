package share

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/config"
	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

// Settings are the settings of one share group.
type Settings struct {
	flight.Rules
	ReadCommitted bool // share.isolation.level
	Earliest      bool // share.auto.offset.reset=earliest
	// Back is the duration of share.auto.offset.reset=by_duration. If it is 0 and Earliest is
	// false, the group starts at the latest offset.
	Back time.Duration

	DeadLetterTopic  string // errors.deadletterqueue.topic.name
	DeadLetterCopy   bool   // errors.deadletterqueue.copy.record.enable
	DeadLetterPrefix string // errors.deadletterqueue.topic.name.prefix
	DeadLetterCreate bool   // errors.deadletterqueue.auto.create.topics.enable

	// DeadLetterMaxBytes is the size of the largest batch that fits into a request to another
	// broker, or 0 for no limit.
	DeadLetterMaxBytes int
}

// Options are the arguments of NewManager. All are required.
type Options struct {
	NodeID      int32
	MaxSessions int // group.share.max.share.sessions
	Settings    func(group string) *Settings
	Image       func() *metadata.Image
	Replicas    *replica.Manager
	Coordinator *sharestate.Service
	// Send sends a request to another broker. The callback passed to it must not block.
	Send SendFunc
	// Create creates a topic with the given config overrides. It succeeds if the topic already
	// exists.
	Create func(ctx context.Context, topic string, configs map[string]string) error
	// TopicConfig returns the settings of a topic.
	TopicConfig func(topic string) (*config.Values, error)
	Logger      *slog.Logger
}

// Manager owns the share partitions and share sessions of a broker.
type Manager struct {
	o       Options
	clock   clock.Clock // measures the duration of record locks
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	logLimit *logging.Limiter
	blocked  health.Recent

	mu         sync.Mutex
	sessions   map[[2]string]*Session                           // by group and member
	partitions map[string]map[ident.TopicIDPartition]*partition // keyed by group id, then by partition
}

// NewManager returns a manager without sessions. The caller must call Close.
func NewManager(o Options) *Manager {
	m := &Manager{
		o:          o,
		clock:      clock.New(nil, nil),
		sessions:   map[[2]string]*Session{},
		partitions: map[string]map[ident.TopicIDPartition]*partition{},
	}
	m.logLimit = logging.NewLogLimiter(o.Logger)
	m.ctx, m.stop = context.WithCancel(context.Background())
	return m
}

// Close drops all share partitions, and waits for their goroutines.
func (m *Manager) Close() {
	m.mu.Lock()
	m.stop()
	m.mu.Unlock()
	m.running.Wait()
	m.logLimit.Close()
}

// LockMs returns how long acquired records stay locked for a consumer of the group.
func (m *Manager) LockMs(group string) int32 { return int32(m.o.Settings(group).LockMs) }

// partition returns a share partition that this broker leads. If the share partition is not in
// memory, it starts loading in the background.
func (m *Manager) partition(group string, tp ident.TopicIDPartition) (*partition, error) {
	r, err := m.o.Replicas.PartitionByID(tp.TopicID, tp.Partition)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	leadership := r.Leadership()
	old := m.partitions[group][tp]
	if old != nil && (old.replica != r || old.term != leadership.Term) {
		old.drop(errStale)
	}
	switch {
	case !leadership.Leads || m.ctx.Err() != nil:
		return nil, replica.ErrNotLeader
	case old != nil && old.ctx.Err() == nil:
		return old, nil
	case m.partitions[group] == nil:
		m.partitions[group] = map[ident.TopicIDPartition]*partition{}
	}
	p := newPartition(m, sharestate.Key{Group: group, TopicID: tp.TopicID, Partition: tp.Partition}, r, leadership)
	m.partitions[group][tp] = p
	m.running.Go(func() {
		p.end(p.run())
		m.forget(group, tp, p)
	})
	return p, nil
}

// forget removes the dropped share partition p from m.partitions, unless a newer instance has
// already replaced it.
func (m *Manager) forget(group string, tp ident.TopicIDPartition, p *partition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.partitions[group][tp] == p {
		delete(m.partitions[group], tp)
	}
	if len(m.partitions[group]) == 0 {
		delete(m.partitions, group)
	}
}
