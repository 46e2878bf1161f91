package broker

import (
	"context"
	"errors"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Validator checks that records name a registered schema. Package registry/validate has it.
type Validator interface {
	// Check asks no other broker. Unless final is true, the error may only mean that this broker has not yet read of a schema.
	Check(rules *metadata.Validation, batch record.Batch) (final bool, err error)
	// CatchUp waits, for a few seconds at most, until Check knows every schema that was registered before the call.
	CatchUp(ctx context.Context) error
}

// validate returns why a batch must not be written to a topic with schema validation, or nil.
//
// A producer registers its schema, at any broker, before it sends a record. So an unknown id is refused only after a catch-up that began
// when the request had arrived, and one is enough for all partitions. The handler waits for it, and with it the connection. That keeps
// the order of all batches without a queue, and serves producers that cannot retry. It happens once for a new schema, and otherwise
// slows down only the client that sends wrong ids.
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

// refuse takes the place of the append, so that sequenceGaps sees the batches of a producer in order.
func (w producedBatch) refuse() {
	info, err := w.part.RefuseUnlessDuplicate(w.batch, w.request.Acks, w.refusal)
	if errors.Is(err, w.refusal) && errors.Is(err, record.ErrInvalidRecord) {
		w.part.Traffic().UnregisteredRecords.Add(int64(w.batch.NumRecords()))
	}
	w.written(info, err)
}
