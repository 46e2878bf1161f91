package broker

import (
	"errors"

	"gregor/internal/coordinator"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
	"gregor/internal/storage/replica"
)

// CoordinatorLog adapts a partition to the log interface in which a coordinator stores its state.
func CoordinatorLog(p *replica.Partition) coordinator.Log { return coordinatorLog{p.CoordinatorLog()} }

// coordinatorLog implements [coordinator.Log]. It marks the append errors that concern only one
// producer with [coordinator.Refused], to distinguish them from failures of the whole partition.
type coordinatorLog struct{ replica.CoordinatorLog }

func (c coordinatorLog) AppendTransactional(leaderEpoch int32, batch []byte, guard uint64) (int64, error) {
	last, err := c.AppendGuarded(leaderEpoch, batch, producer.Guard(guard))
	return last, refusedProducer(err)
}

func (c coordinatorLog) AppendMarker(leaderEpoch int32, m coordinator.Marker) (int64, error) {
	last, err := c.CoordinatorLog.AppendMarker(leaderEpoch, log.Marker{
		ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, Commit: m.Commit,
		CoordinatorEpoch: m.CoordinatorEpoch, TransactionVersion: m.TransactionVersion,
	})
	return last, refusedProducer(err)
}

func refusedProducer(err error) error {
	for _, of := range []error{log.ErrInvalidProducerEpoch, log.ErrInvalidTxnState, log.ErrCoordinatorFenced, log.ErrOutOfOrderSequence} {
		if errors.Is(err, of) {
			return coordinator.Refused{Err: err}
		}
	}
	return err
}
