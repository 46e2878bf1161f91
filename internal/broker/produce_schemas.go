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
	// LacksSubjects catches up, and reports whether it is certain that a topic has no subject.
	LacksSubjects(ctx context.Context, topic string) bool
}

// validate returns an error if a batch violates the schema validation rules of its topic.
//
// An unknown schema id may just have been registered at another broker. So before refusing the
// batch, this broker reads the schemas topic to its end and checks again, at most once per request.
//
// Later requests on the connection wait while the topic is read, which keeps the batches in order.
// Unlike a retriable error, waiting also works for producers that cannot retry. A valid schema
// causes the wait only once, and invalid ids slow down only the client that sends them.
func (p *produceState) validate(rules *metadata.Validation, batch record.Batch) error {
	validator := p.b.validator
	final, err := validator.Check(rules, batch)
	if final || p.caughtUp {
		return err
	}
	p.request.HoldConn(func() { err = validator.CatchUp(p.request.Conn.Context()) })
	if err != nil {
		// Use NOT_ENOUGH_REPLICAS, because all clients retry after that error, and know that
		// nothing was written.
		return refused{kerr.NotEnoughReplicas, "The schemas of the records cannot be validated now: " + err.Error()}
	}
	p.caughtUp = true
	_, err = validator.Check(rules, batch)
	return err
}

// schemaError marks an error of schema validation for the table of refusals.
type schemaError struct{ error }

func (e schemaError) Unwrap() error { return e.error }

// refuse rejects a batch that has failed schema validation, unless the batch is a retry of one that
// is already in the log.
//
// A rejected batch leaves a gap in the producer's sequence numbers, and the connection keeps track
// of these gaps. So refuse must run in order, after the earlier batches have been appended or
// rejected.
func (w producedBatch) refuse() {
	info, err := w.part.RefuseUnlessDuplicate(w.batch, w.request.Acks, schemaError{w.refusal})
	if errors.Is(err, w.refusal) && errors.Is(err, record.ErrInvalidRecord) {
		w.part.Traffic().UnregisteredRecords.Add(int64(w.batch.NumRecords()))
	}
	w.written(info, err)
}
