package validate

import (
	"context"
	"errors"

	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/subjects"
)

// Store is the registry as this broker has read it.
type Store interface {
	// Known never waits. It is nil before the first load, and never older than a state that Current has returned.
	Known() *subjects.State
	// Current has every write that any broker has acknowledged before the call.
	Current(ctx context.Context) (*subjects.State, error)
}

// OtherRegistry is the Store of a broker whose settings name another registry. It can never be read.
type OtherRegistry struct{}

// Known implements Store.
func (OtherRegistry) Known() *subjects.State { return nil }

// Current implements Store.
func (OtherRegistry) Current(context.Context) (*subjects.State, error) {
	return nil, errors.New("this broker has " + schemausage.OtherRegistryKey + ", but can validate only against the schemas of its own cluster; remove that setting")
}

// Validator is safe for concurrent use. It does not touch its Store before the first Check.
type Validator struct {
	store  Store
	rounds *rounds
	parsed *parsedSchemas
}

// New returns a Validator, which the caller must close.
func New(store Store) *Validator {
	return &Validator{store: store, parsed: newParsedSchemas(), rounds: newRounds(func(ctx context.Context) error {
		_, err := store.Current(ctx)
		return err
	})}
}

// Check judges a batch by the schemas that this broker knows. The error is a *record.RecordErrors, unless the batch cannot be read.
// final is false if a schema that it does not know yet could change the result.
func (v *Validator) Check(rules *metadata.Validation, batch record.Batch) (final bool, err error) {
	c := batchCheck{
		lookup: lookup{state: v.store.Known(), parsed: v.parsed, topic: rules.Topic},
		sides:  [...]side{keySide: {rule: rules.Key}, valueSide: {rule: rules.Value}},
	}
	if err := batch.VisitFields(maxBareBytes, c.visit); err != nil {
		return true, err
	}
	if len(c.refused) == 0 {
		return true, nil
	}
	return !c.hasMissed, &record.RecordErrors{Records: c.refused, Total: len(c.refused)}
}

// CatchUp waits until Check knows every schema that was registered before the call. While the registry is known to be unreadable, it
// fails at once.
func (v *Validator) CatchUp(ctx context.Context) error { return v.rounds.await(ctx) }

// Close ends all waiting.
func (v *Validator) Close() { v.rounds.close() }
