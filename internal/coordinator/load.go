package coordinator

import (
	"errors"
	"fmt"
	"io"

	"gregor/internal/protocol/record"
)

// loadBytes is how much of the log is read at once.
const loadBytes = 1 << 20

var errStopped = errors.New("coordinator: stopped")

// load creates a new machine, and replays the whole log into it.
//
// The replay includes records above the high watermark. The previous leader may have acknowledged
// them, and new records will follow them in the log, so the machine must know them. A leader never
// truncates its log: either these records get committed, or this broker loses the leadership and
// the machine is discarded.
func (s *Shard[E, R]) load() error {
	s.machine = s.options.New(s.partition)
	s.batch = batch{}
	// An earlier append may still be stuck on a hung disk. If it completed after the replay, the
	// log would contain records that the state machine has never seen. So the load must fail in
	// that case. Any read fails while an append is stuck, so read once, even if the log looks
	// empty.
	if _, err := s.log.Read(s.log.EndOffset(), loadBytes); err != nil {
		return fmt.Errorf("cannot read the log: %w", err)
	}
	offset := s.log.StartOffset()
	for offset < s.log.EndOffset() {
		select {
		case <-s.stopped:
			return errStopped
		default:
		}
		bytes, err := s.log.Read(offset, loadBytes)
		if err != nil {
			return fmt.Errorf("cannot read the log at offset %d: %w", offset, err)
		}
		if len(bytes) == 0 {
			break // compaction removed the end of the last segment
		}
		next, err := s.replay(bytes, offset)
		if err != nil {
			return fmt.Errorf("cannot replay the log at offset %d: %w", next, err)
		}
		if next == offset {
			return fmt.Errorf("cannot replay the log at offset %d: %w", offset, record.ErrTruncated)
		}
		offset = next
		s.commitLoaded()
	}
	s.commitLoaded()
	return nil
}

// commitLoaded tells the state machine which of the records replayed so far are committed. The
// machine can then free the older values that those records replace.
func (s *Shard[E, R]) commitLoaded() {
	if position, moved := s.batch.commit(max(s.watermark.Load(), s.log.Committed())); moved {
		s.machine.Committed(position)
	}
}

// replay applies the complete batches in bytes, skipping records below offset. It returns the
// offset after the last applied batch.
func (s *Shard[E, R]) replay(bytes []byte, offset int64) (next int64, err error) {
	next = offset
	for {
		b, rest, err := record.Next(bytes)
		if errors.Is(err, io.EOF) || errors.Is(err, record.ErrTruncated) {
			return next, nil
		}
		if err != nil {
			return next, err
		}
		if err := s.replayBatch(b, offset); err != nil {
			return next, err
		}
		next = max(next, b.NextOffset())
		s.batch.appended(next)
		bytes = rest
	}
}

func (s *Shard[E, R]) replayBatch(b record.Batch, from int64) error {
	if err := b.CheckCRC(); err != nil {
		return err
	}
	producer := int64(NoProducer)
	if b.IsTransactional() {
		producer = b.ProducerID()
	}
	for r, err := range b.Records() {
		if err != nil {
			return err
		}
		if r.Offset < from {
			continue
		}
		s.batch.position++
		if !b.IsControl() {
			s.machine.Apply(s.batch.position, Record{
				Key: r.Key, Value: r.Value, Headers: r.Headers, ProducerID: producer, ProducerEpoch: b.ProducerEpoch(),
				LeaderEpoch: b.LeaderEpoch(),
			})
			continue
		}
		_, kind, err := record.ParseControlKey(r.Key)
		if err != nil {
			return err
		}
		if kind == record.ControlCommit || kind == record.ControlAbort {
			s.machine.Mark(s.batch.position, Marker{
				ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(), Commit: kind == record.ControlCommit,
			})
		}
	}
	return nil
}
