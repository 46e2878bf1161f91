package coordinator

import "gregor/internal/protocol/record"

// appendTransactional writes out.Records as one batch of a producer's transaction.
//
// Ordinary records are applied to the state machine before they are appended. Transactional records
// are applied after the append, because the log refuses them if the producer is fenced. Undoing
// applied records would take a reload of the shard, which fails the requests of all other clients.
func (s *Shard[E, R]) appendTransactional(out *Effects[R]) (refused bool, err error) {
	now := s.clock.Now()
	// First write the buffered records, which the state machine has already applied. The log must
	// have all records in the order in which they were applied. Otherwise a reload could, for
	// example, take the wrong offset commit for the newest.
	if err := s.flush(now); err != nil {
		return false, err
	}
	first := out.Records[0]
	batch := s.batch.encodeAs(record.BuilderOptions{
		Producer:      &record.Producer{ID: first.ProducerID, Epoch: first.ProducerEpoch, BaseSequence: 0},
		Transactional: true,
	}, out.Records, now.WallMs)
	last, err := s.log.AppendTransactional(s.leaderEpoch, batch, out.Guard)
	if IsRefused(err) {
		for _, reply := range out.Replies {
			s.replies.fail(reply.To, err)
		}
		return true, nil
	}
	if err != nil {
		return false, err
	}
	s.applyOwn(out.Records)
	s.batch.appended(last + 1)
	return false, nil
}

// mark writes a transaction marker and passes it to the machine.
func (s *Shard[E, R]) mark(m Marker, to Token) error {
	// Write the buffered records first. The state machine applies them before the marker, so the
	// log must have the same order.
	if err := s.flush(s.clock.Now()); err != nil {
		return err
	}
	last, err := s.log.AppendMarker(s.leaderEpoch, m)
	if IsRefused(err) {
		s.replies.fail(to, err)
		return nil
	}
	if err != nil {
		return err
	}
	s.batch.position++
	s.machine.Mark(s.batch.position, m)
	s.batch.appended(last + 1)
	// Confirm the marker only when it is committed. The transaction coordinator stops retrying
	// after the confirmation, so a marker that a failover then dropped would leave the transaction
	// open forever.
	var none R
	s.replies.hold(to, none, s.batch.position)
	return nil
}
