package registrytest

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"gregor/internal/registry/rest"
	"gregor/internal/registry/subjects"
)

const firstTimestampMs = 1_700_000_000_000

// Store is a rest.Store in memory.
type Store struct {
	// writing serializes calls of Write. It is locked before mu.
	writing sync.Mutex

	mu      sync.Mutex
	machine *subjects.Machine
	log     []subjects.Record
}

// NewStore returns a Store without records.
func NewStore() *Store { return &Store{machine: subjects.NewMachine()} }

// NewHandler returns the REST API of an empty in-memory registry, without authentication.
func NewHandler() http.Handler {
	return rest.New(rest.Options{Store: NewStore(), ClusterID: "test", Version: "test"})
}

// State returns the state after the last record.
func (s *Store) State() *subjects.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machine.State()
}

// Log returns all records appended so far, as the schemas topic would contain them.
func (s *Store) Log() []subjects.Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.log)
}

// Append assigns offsets and timestamps to the records, and applies them. If the state machine
// skips records, Append returns the error for the last skipped record.
func (s *Store) Append(records ...subjects.Record) (skipped error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		r.Offset = int64(len(s.log))
		r.TimestampMs = firstTimestampMs + r.Offset
		s.log = append(s.log, r)
		if err := s.machine.Apply(r); err != nil {
			skipped = fmt.Errorf("offset %d: %w", r.Offset, err)
		}
	}
	return skipped
}

// Current implements rest.Store.
func (s *Store) Current(context.Context) (*subjects.State, error) { return s.State(), nil }

// Recent implements rest.Store.
func (s *Store) Recent(context.Context) (*subjects.State, error) { return s.State(), nil }

// Write implements rest.Store. It fails if the registry's state machine skips one of the records
// that the decide function returns.
func (s *Store) Write(_ context.Context, decide func(*subjects.State) (subjects.Decision, error)) (*subjects.State, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	decision, err := decide(s.State())
	if err == nil {
		err = s.Append(decision.Records...)
	}
	return s.State(), err
}
