package create

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/mirror/copier"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// fullBytes is the size from which a piece is not worth another fetch.
	fullBytes = archive.PieceBytes * 3 / 4
	// longestPiece lets a run on a slow link store something before it is interrupted.
	longestPiece = 30 * time.Second
	// fetchWaitMs matters only for a new leader that does not show all committed records yet.
	fetchWaitMs = 500
)

// errOtherLog means that the log is no longer the one in which the cut was taken.
var errOtherLog = errors.New("the topic was deleted, or the partition has lost records")

// deletedUpTo is the error for an offset that retention has removed. Its value is the log's start.
type deletedUpTo int64

func (d deletedUpTo) Error() string { return fmt.Sprintf("the log now starts at offset %d", int64(d)) }

// reader reads one log from its leader, with read_uncommitted. So it gets the bytes of the log,
// with markers and aborted records.
type reader struct {
	client admin.Client
	size   *copier.SharedSize
	job    Job
	leader int32 // leader is -1 after a failure.
	// lastEpoch is the leader epoch of the batch before the next one. With it the leader checks
	// that its log continues what was read.
	lastEpoch int32
	producers map[int64]Producer
	epochs    map[int64]int16 // the epoch of each open transaction of those producers
}

func newReader(client admin.Client, size *copier.SharedSize, job Job) *reader {
	return &reader{client: client, size: size, job: job, leader: job.Leader, producers: map[int64]Producer{}, epochs: map[int64]int16{}}
}

// piece is a piece that is not stored yet.
type piece struct {
	archive.Piece
	batches []byte
	hasGaps bool
}

// read returns the piece at the beginning of a range.
func (r *reader) read(ctx context.Context, wanted archive.Range) (piece, error) {
	p := piece{Piece: archive.Piece{Range: archive.Range{From: wanted.From, To: wanted.From}, LastEpoch: request.NoEpoch}}
	began := time.Now()
	for p.To < wanted.To && len(p.batches) < fullBytes && (p.To == p.From || time.Since(began) < longestPiece) {
		fetched, err := r.fetch(ctx, p.To, archive.PieceBytes-len(p.batches))
		if err != nil {
			return p, err
		}
		sizeBytes, err := r.take(&p, fetched, wanted.To)
		if err != nil {
			return p, err
		}
		if p.batches == nil {
			p.batches = fetched[:sizeBytes:sizeBytes]
		} else {
			p.batches = append(p.batches, fetched[:sizeBytes]...)
		}
	}
	return p, nil
}

// take adds the whole batches below end to the description of a piece, and returns their size.
func (r *reader) take(p *piece, fetched []byte, end int64) (sizeBytes int, _ error) {
	for p.To < end {
		b, _, err := record.Next(fetched[sizeBytes:])
		if sizeBytes > 0 && err != nil {
			break // The answer has ended, or a bad batch comes first in the next one.
		}
		if errors.Is(err, record.ErrOldMagic) {
			return 0, fmt.Errorf("it has records of Kafka 0.10 or older at offset %d, which cannot be saved. "+
				"Wait until retention has removed them, or leave the topic out with --exclude", p.To)
		}
		if err == nil {
			err = b.CheckCRC()
		}
		if err == nil && b.NextOffset() <= p.To {
			err = fmt.Errorf("it claims the offset %d", b.BaseOffset())
		}
		if err != nil {
			return 0, fmt.Errorf("the leader has sent a damaged batch for offset %d: %w", p.To, err)
		}
		p.hasGaps = p.hasGaps || b.BaseOffset() > p.To
		if b.BaseOffset() >= end {
			p.To = end
			break
		}
		p.add(b, sizeBytes == 0 && p.batches == nil)
		r.lastEpoch = b.LeaderEpoch()
		r.noteProducer(b)
		sizeBytes += len(b)
	}
	return sizeBytes, nil
}

func (p *piece) add(b record.Batch, isFirst bool) {
	timestamp := b.MaxTimestamp()
	if timestamp < 0 {
		timestamp = math.MaxInt64 // Retention then counts from the restore.
	}
	if isFirst {
		p.OldestMs = timestamp
	}
	p.OldestMs = min(p.OldestMs, timestamp)
	p.NewestMs = max(p.NewestMs, timestamp)
	p.LastEpoch = b.LeaderEpoch()
	p.LastCRC = b.CRC()
	p.To = b.NextOffset()
	p.hasGaps = p.hasGaps || b.NumRecords() <= b.LastOffsetDelta()
}

// noteProducer remembers the producers that may have been at work during the cut. The leader epoch
// leaves out those of another cluster, if the topic was restored a moment ago.
func (r *reader) noteProducer(b record.Batch) {
	if !b.IsTransactional() || b.LeaderEpoch() < r.job.LeaderEpoch || b.MaxTimestamp() < r.job.RecentMs {
		return
	}
	id := b.ProducerID()
	seen := Producer{LastMs: b.MaxTimestamp()}
	if !b.IsControl() {
		r.epochs[id] = b.ProducerEpoch()
	} else if epoch, isOpen := r.epochs[id]; isOpen {
		// The epoch of any producer rises when its coordinator aborts for it.
		seen.RaisesEpoch = b.ProducerEpoch() > epoch && isCommit(b)
		delete(r.epochs, id)
	}
	r.producers[id] = r.producers[id].with(seen)
}

func isCommit(marker record.Batch) bool {
	for r, err := range marker.Records() {
		_, kind, keyErr := record.ParseControlKey(r.Key)
		return err == nil && keyErr == nil && kind == record.ControlCommit
	}
	return false
}

// continues reports whether the log still has the last batch of a piece. After an unclean election,
// or a start from older directories, the same offsets may have other records.
//
// Compaction changes and removes batches. Only the leader's check of the epoch is left then.
func (r *reader) continues(ctx context.Context, last archive.Piece) (bool, error) {
	r.lastEpoch = last.LastEpoch
	fetched, err := r.fetch(ctx, last.To-1, 1)
	if _, isDeleted := errors.AsType[deletedUpTo](err); isDeleted {
		return true, nil // The generation will start behind the piece.
	}
	if errors.Is(err, request.ErrDiverged) || errors.Is(err, errOtherLog) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	b, _, err := record.Next(fetched)
	switch {
	case err != nil:
		return false, nil // The new chain's read explains it.
	case b.BaseOffset() >= last.To:
		return true, nil
	}
	isCleaned := b.NumRecords() <= b.LastOffsetDelta() || b.HasDeleteHorizon()
	return b.NextOffset() == last.To && b.LeaderEpoch() == last.LastEpoch && (isCleaned || b.CRC() == last.LastCRC), nil
}

// fetch returns batches from an offset on, and at least one. It follows the leader.
func (r *reader) fetch(ctx context.Context, offset int64, maxBytes int) (batches []byte, err error) {
	log := r.job.Chain.Log
	err = request.Retry(ctx, admin.RetryTimeout, func() (err error) {
		if r.leader < 0 {
			if r.leader, err = r.findLeader(ctx); err != nil {
				return err
			}
		}
		wantedBytes, began := min(maxBytes, r.size.Bytes()), time.Now()
		from := request.FetchFrom(log.Partition, request.NoEpoch, offset, int32(wantedBytes))
		from.LastFetchedEpoch = r.lastEpoch
		req := request.NewFetch(request.Topic{Name: log.Topic, ID: ident.UUID(log.TopicID)}, int32(wantedBytes), from)
		req.MinBytes = 1
		req.MaxWaitMillis = fetchWaitMs
		fetched := request.Fetch(ctx, r.client.To(r.leader), req)[0]
		batches, err = fetched.Batches, fetched.Err
		// A quick refusal says nothing about the link, and neither does the check of one batch.
		if maxBytes > 1 && (err == nil || time.Since(began) > time.Second) {
			r.size.Note(wantedBytes, len(batches), began)
		}
		if errors.Is(err, kerr.OffsetOutOfRange) || err == nil && len(batches) == 0 {
			err = r.explainNoBatch(ctx, offset, err != nil)
		}
		if err != nil {
			r.leader = -1
		}
		return err
	})
	return batches, err
}

// explainNoBatch returns why the leader has no batch for an offset.
func (r *reader) explainNoBatch(ctx context.Context, offset int64, isOutOfRange bool) error {
	p := ident.TopicPartition{Topic: r.job.Chain.Topic, Partition: r.job.Chain.Partition}
	start, err := request.ListOffset(ctx, r.client.To(r.leader), p, request.NoEpoch, request.Earliest)
	if err != nil {
		return err
	}
	if start > offset {
		return deletedUpTo(start)
	}
	end, err := request.ListOffset(ctx, r.client.To(r.leader), p, request.NoEpoch, request.Latest)
	if err != nil {
		return err
	}
	if end <= offset {
		return errOtherLog
	}
	if isOutOfRange && r.lastEpoch != request.NoEpoch {
		return request.ErrDiverged // That is the answer to an epoch above all that the log has had.
	}
	return request.Transient(fmt.Errorf("the leader sends no record for offset %d", offset))
}

func (r *reader) findLeader(ctx context.Context) (int32, error) {
	log := r.job.Chain.Log
	cluster, err := r.client.Describe(ctx, log.Topic)
	if err != nil {
		return -1, err
	}
	t := cluster.Topics[log.Topic]
	if t == nil || t.ID != ident.UUID(log.TopicID) || int(log.Partition) >= len(t.Leaders) {
		return -1, errOtherLog
	}
	if t.Leaders[log.Partition] < 0 {
		return -1, request.Transient(errors.New("it has no leader"))
	}
	return t.Leaders[log.Partition], nil
}
