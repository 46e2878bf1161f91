package service

import (
	"context"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/mirror/copier"
	"gregor/internal/mirror/follow"
	"gregor/internal/mirror/source"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
)

// Options are the arguments of New.
type Options struct {
	NodeID   int32
	Replicas *replica.Manager
	Target   follow.Target
	// Dial opens a plain connection to a source. It is nil for TCP.
	Dial peer.Dialer
	// Ready is closed once this broker serves requests.
	Ready <-chan struct{}
	// SkipProducerIDs makes this broker give out no producer id below the argument.
	SkipProducerIDs func(lowest int64)
	Logger          *slog.Logger
}

// Service runs the mirrors on one broker. The caller must call Close.
type Service struct {
	o       Options
	ctx     context.Context
	cancel  context.CancelFunc
	working sync.WaitGroup
	budget  copier.Budget
	jobs    jobs

	// mu guards the fields below, and those of running that say so. Only Copier.mu is taken while
	// it is held.
	mu      sync.Mutex
	mirrors map[string]*running
	// led has the partitions of topics that are not open, and undated those for dateLogs.
	led     map[ident.TopicPartition]*ledPartition
	undated []*ledPartition
}

// running is a mirror on this broker.
type running struct {
	name   string
	copier *copier.Copier

	// Service.mu guards these fields. definition is nil if the metadata has none.
	definition *metadata.Mirror
	stateSince time.Time // stateSince is when this broker learned of the definition's state.
	source     *source.Cluster
	rounds     *rounds // rounds is nil unless this broker is responsible, and the mirror follows.
	// roundsEnded is closed when the last rounds that were stopped have returned. It may be nil.
	roundsEnded <-chan struct{}
}

// New returns a Service that does nothing until the metadata has a mirror.
func New(o Options) *Service {
	s := &Service{o: o, mirrors: map[string]*running{}, led: map[ident.TopicPartition]*ledPartition{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close stops all mirrors, and waits for their goroutines.
func (s *Service) Close() {
	s.mu.Lock()
	s.cancel()
	for _, m := range s.mirrors {
		s.remove(m)
	}
	s.mu.Unlock()
	s.working.Wait()
}

// Publish implements [metadata.Publisher]. It must run before the replicas get the image, so that a
// paused mirror never copies.
func (s *Service) Publish(delta *metadata.Delta, image *metadata.Image) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// The controller leaves the producer ids of a source or a backup far behind. This broker's
	// block is older.
	if before := delta.Base().NextProducerID(); image.NextProducerID()-before >= metadata.ProducerIDMargin {
		s.o.SkipProducerIDs(before + metadata.ProducerIDMargin)
	}
	isChanged := delta.ConfigChanged(metadata.BrokerConfig, "")
	if s.ctx.Err() != nil || !isChanged && len(s.mirrors) == 0 {
		return
	}
	if isChanged {
		names := metadata.MirrorNames(image.Config(metadata.BrokerConfig, ""))
		for _, name := range slices.Concat(names, slices.Collect(maps.Keys(s.mirrors))) {
			s.define(name, image.Mirror(name))
		}
	}
	isResponsible := responsibleIn(image) == s.o.NodeID
	for _, m := range s.mirrors {
		s.reviewRounds(m, isResponsible)
	}
}

// responsibleIn returns the broker that runs the rounds, or -1.
func responsibleIn(image *metadata.Image) int32 {
	for b := range image.Brokers() {
		if b.IsActive() {
			return b.ID
		}
	}
	return -1
}

// define applies the definition of a mirror, which is nil if the mirror was deleted. mu is held.
func (s *Service) define(name string, next *metadata.Mirror) {
	m := s.mirrors[name]
	switch {
	case m == nil && next == nil, m != nil && reflect.DeepEqual(m.definition, next):
		return
	case next == nil:
		s.remove(m) // The controller deletes no mirror whose topics still follow.
		return
	case m == nil:
		m = s.add(name)
	}
	s.reviewRounds(m, false)
	before, settings := m.definition, m.copierSettings()
	if before == nil || before.State != next.State {
		m.stateSince = time.Now()
	}
	if before == nil || before.Source != next.Source || before.SourceID != next.SourceID || !maps.Equal(before.Client, next.Client) {
		if m.source != nil {
			s.working.Go(m.source.Close)
		}
		m.source = s.connect(next)
	}
	m.definition = next
	// New settings delay all records, because the copier opens its connections again.
	if m.copierSettings() != settings {
		m.copier.Configure(m.copierSettings())
	}
	s.o.Logger.Info("mirror configured", "mirror", name, "state", string(next.State), "source", next.Source, "rate", next.Rate)
}

// copierSettings returns the settings that the definition asks for. Service.mu is held.
func (m *running) copierSettings() copier.Settings {
	if m.definition == nil {
		return copier.Settings{}
	}
	return copier.Settings{Source: m.source, IsPaused: m.definition.State == metadata.MirrorPaused, Rate: m.definition.Rate}
}

// add adds a mirror without a definition. mu is held.
func (s *Service) add(name string) *running {
	m := &running{name: name, copier: copier.New(&s.budget, s.o.Logger.With("mirror", name))}
	s.mirrors[name] = m
	return m
}

// remove stops a mirror. mu is held.
func (s *Service) remove(m *running) {
	delete(s.mirrors, m.name)
	s.reviewRounds(m, false)
	s.working.Go(m.copier.Close)
	if m.source != nil {
		s.working.Go(m.source.Close)
	}
}

// connect returns the client for the source of a mirror. The caller must close it.
func (s *Service) connect(m *metadata.Mirror) *source.Cluster {
	return source.New(source.Options{
		Bootstrap: m.Source, ClusterID: m.SourceID, ClientID: "gregor-mirror-" + m.Name, Dial: s.o.Dial, Logger: s.o.Logger,
		Properties: func() (map[string]string, error) { return s.clientOf(m) },
	})
}

// clientOf returns the properties with which this broker logs in at the source of a mirror.
func (s *Service) clientOf(m *metadata.Mirror) (map[string]string, error) {
	return s.o.Target.Config().ForMirror(m.Client)
}
