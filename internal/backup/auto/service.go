package auto

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/backup/create"
	"gregor/internal/base/memory"
	"gregor/internal/metadata"
	"gregor/internal/tiered/admin"
)

// piecesAtOnce is the number of pieces that a broker with enough memory works on.
const piecesAtOnce = 4

// Options are the arguments of New.
type Options struct {
	NodeID    int32
	ClusterID string
	Store     *Store
	Interval  time.Duration
	Image     func() *metadata.Image
	// Client and Reader reach the brokers as the brokers' user. Reader fetches the records, on
	// connections of its own.
	Client, Reader admin.Client
	// OwnTopics are the topics that the brokers create for the schemas and the audit log.
	OwnTopics []string
	Logger    *slog.Logger
}

// Service is one broker's part in the backups. The caller must call Close.
type Service struct {
	o       Options
	cluster string // see [archive.ClusterWord]
	copier  *create.Copier
	ctx     context.Context
	cancel  context.CancelFunc
	working sync.WaitGroup

	// mu guards the fields below. No other lock is taken while it is held.
	mu     sync.Mutex
	status status
	// offered has the jobs that this broker has asked leaders to do, and portions those that it
	// does for another. The keys are tokens.
	offered  map[string][]create.Job
	portions map[string]*portion
}

// New returns a Service that only answers other brokers, until Start is called.
func New(o Options) *Service {
	s := &Service{
		o: o, cluster: archive.ClusterWord(o.ClusterID),
		copier:  create.NewCopier(o.Reader, o.Store.archive, max(memory.Fit(piecesAtOnce), 2)),
		offered: map[string][]create.Job{}, portions: map[string]*portion{},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Start begins to keep the schedule. It does not wait for the store.
func (s *Service) Start() { s.working.Go(s.keepSchedule) }

// Close interrupts the work. The next backup continues it.
func (s *Service) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.working.Wait()
}
