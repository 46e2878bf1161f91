package validate

import (
	"context"
	"errors"

	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/subjects"
)

// Store provides this broker's copy of the registry's state.
type Store interface {
	// Known returns the last state that was read, or nil before the first load. It never waits, and
	// the state is at least as new as any that Current has returned.
	Known() *subjects.State
	// Current returns a state with every write that any broker acknowledged before the call.
	Current(ctx context.Context) (*subjects.State, error)
}

// OtherRegistry is the Store of a broker that is configured to validate against an external
// registry. That is not supported, so every read fails.
type OtherRegistry struct{}

// Known implements Store.
func (OtherRegistry) Known() *subjects.State { return nil }

// Current implements Store.
func (OtherRegistry) Current(context.Context) (*subjects.State, error) {
	return nil, errors.New("this broker has " + schemausage.OtherRegistryKey +
		", but can validate only against the schemas of its own cluster; remove that setting")
}

// Validator checks the schema ids of produced batches. It is safe for concurrent use, and does not
// use its Store before the first Check.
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

// Check validates a batch against the schemas that this broker has read so far. The error is a
// *record.RecordErrors, unless the batch is malformed. final is false if the result could change
// after CatchUp.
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

// CatchUp waits until this broker has read every schema that was registered before the call. It
// fails immediately while the schemas topic is known to be unreadable.
func (v *Validator) CatchUp(ctx context.Context) error { return v.rounds.await(ctx) }

// LacksSubjects catches up, and reports whether it is certain that neither the keys nor the values
// of a topic have a subject.
func (v *Validator) LacksSubjects(ctx context.Context, topic string) bool {
	if v.CatchUp(ctx) != nil {
		return false
	}
	state := v.store.Known()
	return !state.Has(state.Resolve(topic+"-key"), subjects.Live) && !state.Has(state.Resolve(topic+"-value"), subjects.Live)
}

// Close cancels the running calls of CatchUp, and waits for the background goroutine.
func (v *Validator) Close() { v.rounds.close() }
