package broker

import (
	"context"
	"errors"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Validator checks that records refer to a registered schema. Package registry/validate implements
// it.
type Validator interface {
	// Check validates a batch against the schemas that this broker already knows. If final is
	// false, the error may only mean that a new schema has not reached this broker yet.
	Check(rules *metadata.Validation, batch record.Batch) (final bool, err error)
	// CatchUp waits, for a few seconds at most, until Check knows every schema that was registered
	// before the call.
	CatchUp(ctx context.Context) error
}

// validate returns an error if a batch violates the schema validation rules of its topic.
//
// A producer registers its schema, at any broker, before it sends a record. So an unknown schema id
// is refused only after this broker has caught up with the registry, once per request. The handler
// blocks its connection during the catch-up. That keeps all batches in order without a queue, and
// also works for producers that cannot retry. A valid schema causes this wait once, and invalid ids
// slow down only the client that sends them.
func (p *produceState) validate(rules *metadata.Validation, batch record.Batch) error {
	validator := p.b.validator
	final, err := validator.Check(rules, batch)
	if final || p.caughtUp {
		return err
	}
	p.request.HoldConn(func() { err = validator.CatchUp(p.request.Conn.Context()) })
	if err != nil {
		// All clients retry after this code, and know that nothing was written.
		return refused{kerr.NotEnoughReplicas, "The schemas of the records cannot be validated now: " + err.Error()}
	}
	p.caughtUp = true
	_, err = validator.Check(rules, batch)
	return err
}

// refuse fails a batch that violates schema validation, unless it is a retry of a batch that is
// already in the log. It runs at the point where the batch would be appended, so that sequenceGaps
// sees a producer's batches in order.
func (w producedBatch) refuse() {
	info, err := w.part.RefuseUnlessDuplicate(w.batch, w.request.Acks, w.refusal)
	if errors.Is(err, w.refusal) && errors.Is(err, record.ErrInvalidRecord) {
		w.part.Traffic().UnregisteredRecords.Add(int64(w.batch.NumRecords()))
	}
	w.written(info, err)
}
