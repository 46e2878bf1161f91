package create

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/mirror/copier"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/inventory"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Copier copies records from a cluster into an archive.
type Copier struct {
	client  admin.Client
	archive *archive.Archive
	// buffers has an entry for each piece that may be in memory. A piece takes it before the first
	// fetch, and returns it after the upload.
	buffers chan *archive.Buffer
	// smallBuffers has the entries that small pieces take in exchange for their uploads.
	smallBuffers chan *archive.Buffer
	written      atomic.Int64
	fetchSize    copier.SharedSize
}

// NewCopier returns a Copier that works on this many full pieces at once.
func NewCopier(client admin.Client, a *archive.Archive, pieces int) *Copier {
	return &Copier{
		client: client, archive: a,
		buffers: archive.NewBuffers(pieces), smallBuffers: archive.NewBuffers(pieces * archive.SmallPerFull),
	}
}

// WrittenBytes returns the size of all pieces that c has stored.
func (c *Copier) WrittenBytes() int64 { return c.written.Load() }

// Copy carries out jobs, and returns their results in the same order.
func (c *Copier) Copy(ctx context.Context, jobs []Job) ([]Result, error) {
	results := make([]Result, len(jobs))
	err := inventory.InParallel(ctx, len(jobs), cap(c.smallBuffers), func(ctx context.Context, i int) (err error) {
		results[i], err = c.copyLog(ctx, jobs[i])
		if err != nil {
			return fmt.Errorf("cannot copy %s: %w", jobs[i].Chain.Log, err)
		}
		return nil
	})
	return results, err
}

// errLacksTombstones means that the chain cannot be continued, because compaction may have removed
// a tombstone or a marker that the chain lacks. A restore would bring back deleted keys.
var errLacksTombstones = errors.New("compaction may have removed tombstones")

// logCopy is the state of one Job.
type logCopy struct {
	*Copier
	job    Job
	reader *reader
	result Result

	uploads sync.WaitGroup
	fail    context.CancelCauseFunc
	stored  atomic.Int64
}

func (c *Copier) copyLog(ctx context.Context, job Job) (Result, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	l := &logCopy{Copier: c, job: job, reader: newReader(c.client, &c.fetchSize, job), fail: fail}
	l.result.Start = job.Wanted.From
	err := l.copyHoles(ctx)
	if errors.Is(err, errLacksTombstones) {
		l.job.beginChain()
		err = l.copyHoles(ctx)
	}
	l.uploads.Wait()
	l.result.Chain = l.job.Chain.Number
	l.result.WrittenBytes = l.stored.Load()
	l.result.Producers = l.reader.producers
	l.result.IsDenied = errors.Is(err, kerr.TopicAuthorizationFailed)
	switch {
	case ctx.Err() != nil:
		return l.result, context.Cause(ctx)
	case l.result.IsDenied, errors.Is(err, errOtherLog), errors.Is(err, request.ErrDiverged):
		l.result.Spoiled = err.Error()
		return l.result, nil
	}
	return l.result, err
}

func (l *logCopy) copyHoles(ctx context.Context) error {
	for _, piece := range l.job.Checks {
		continues, err := l.reader.continues(ctx, piece)
		if err != nil {
			return err
		}
		if !continues {
			l.job.beginChain()
			break
		}
	}
	for _, hole := range l.job.Holes {
		l.reader.lastEpoch = request.NoEpoch
		for _, piece := range l.job.Checks {
			if piece.To == hole.From {
				l.reader.lastEpoch = piece.LastEpoch
			}
		}
		for from := hole.From; max(from, l.result.Start) < hole.To; {
			var err error
			from, err = l.copyPiece(ctx, archive.Range{From: max(from, l.result.Start), To: hole.To})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// copyPiece reads a piece from the beginning of a range, and returns where it ends. The upload runs
// while the next piece is read. A piece that fails leaves a hole, which the next run fills.
func (l *logCopy) copyPiece(ctx context.Context, wanted archive.Range) (end int64, _ error) {
	var buffer *archive.Buffer
	select {
	case buffer = <-l.buffers:
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	piece, err := l.reader.read(ctx, wanted)
	if until := l.job.TombstonesUntil; err == nil && piece.hasGaps && !until.IsZero() && time.Now().After(until) {
		err = errLacksTombstones
	}
	if err != nil {
		l.buffers <- buffer
		if deleted, isDeleted := errors.AsType[deletedUpTo](err); isDeleted {
			l.result.Start = min(int64(deleted), l.job.Wanted.To)
			l.reader.lastEpoch = request.NoEpoch
			return l.result.Start, nil
		}
		return 0, err
	}
	l.result.HasGaps = l.result.HasGaps || piece.hasGaps
	pool := l.buffers
	if len(piece.batches) <= archive.SmallPieceBytes {
		select {
		case small := <-l.smallBuffers:
			// The batches may be a part of a large answer, which must not stay in memory.
			piece.batches = bytes.Clone(piece.batches)
			l.buffers <- buffer
			buffer, pool = small, l.smallBuffers
		default:
		}
	}
	chain := l.job.Chain
	l.uploads.Go(func() {
		defer func() { pool <- buffer }()
		sizeBytes, err := l.archive.Put(ctx, chain, piece.Piece, piece.batches, buffer)
		if err != nil {
			l.fail(err)
			return
		}
		l.stored.Add(sizeBytes)
		l.written.Add(sizeBytes)
	})
	return piece.To, nil
}
