package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/inventory"
)

// piecesAtOnce limits the full pieces in memory.
const piecesAtOnce = 8

// buffers limits the pieces in memory.
type buffers struct{ full, small chan *archive.Buffer }

func (b buffers) poolFor(piece archive.Piece) chan *archive.Buffer {
	if piece.SizeBytes <= archive.SmallPieceBytes {
		return b.small
	}
	return b.full
}

// filler fills one partition.
type filler struct {
	*Plan
	topic    *Topic
	index    int32
	log      archive.Partition
	buffers  buffers
	progress *atomic.Int64

	leader int32 // leader is -1 while it is unknown.
	end    int64 // end is where the leader has last said that the log ends.
}

// fill appends the records of topics. A topic with a lost object gets a failure.
func (p *Plan) fill(ctx context.Context, topics []*Topic, progress *atomic.Int64) error {
	buffers := buffers{full: archive.NewBuffers(piecesAtOnce), small: archive.NewBuffers(piecesAtOnce * archive.SmallPerFull)}
	var fillers []*filler
	for _, t := range topics {
		for i, log := range t.saved.Logs {
			if log.End > 0 {
				fillers = append(fillers, &filler{
					Plan: p, topic: t, index: int32(i), log: log, buffers: buffers, progress: progress, leader: -1,
				})
			}
		}
	}
	if len(fillers) == 0 {
		return nil
	}
	if cluster, err := p.o.Client.DescribeAll(ctx); err == nil {
		for _, f := range fillers {
			f.leader, _ = cluster.LeaderOf(f.partition())
		}
	}
	if err := forEach(ctx, fillers, cap(buffers.small), (*filler).fill); err != nil {
		return err
	}
	// A partition that was finished hours ago may have lost records since.
	fillers = slices.DeleteFunc(fillers, func(f *filler) bool { return f.topic.failure != nil })
	return forEach(ctx, fillers, cap(buffers.small), (*filler).confirm)
}

// forEach takes a step for all fillers. A lost object fails only its topic.
func forEach(ctx context.Context, fillers []*filler, atOnce int, step func(*filler, context.Context) error) error {
	var mu sync.Mutex
	return inventory.InParallel(ctx, len(fillers), atOnce, func(ctx context.Context, i int) error {
		f := fillers[i]
		err := step(f, ctx)
		if archive.IsLost(err) {
			mu.Lock()
			defer mu.Unlock()
			f.topic.failure = fmt.Errorf("%w. Put the object back and run the command again, or delete the topic and choose another "+
				"generation with --at", err)
			return nil
		}
		if err != nil {
			return fmt.Errorf("cannot restore %s-%d: %w", f.topic.Name, f.index, err)
		}
		return nil
	})
}

// confirm fills a partition again if it no longer ends where it did.
func (f *filler) confirm(ctx context.Context) error {
	err := f.append(ctx, nil, f.log.Start)
	if errors.Is(err, backupwire.ErrBehind) {
		return f.fill(ctx)
	}
	return err
}

func (f *filler) partition() tiered.Partition {
	return tiered.Partition{Topic: f.topic.Name, TopicID: f.topic.id, Index: f.index}
}

func (f *filler) fill(ctx context.Context) error {
	var err error
	if f.topic.wasBegun {
		err = f.append(ctx, nil, 0)
	}
	for err == nil {
		err = f.appendPieces(ctx)
		if err == nil {
			err = f.finish(ctx)
		}
		if !errors.Is(err, backupwire.ErrBehind) {
			break
		}
		err = nil // An unclean election has cost records, so go on from the new end.
	}
	return err
}

// download is a piece on its way into memory.
type download struct {
	pool    chan *archive.Buffer
	buffer  *archive.Buffer
	done    chan struct{}
	batches []byte
	err     error
}

// appendPieces appends the pieces behind the log's end in order, and downloads ahead.
//
// Each partition takes buffers in the order of its pieces. So a partition that holds any holds that
// of its next piece, and never waits for another partition.
func (f *filler) appendPieces(ctx context.Context) (err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	downloads := make(chan *download, piecesAtOnce)
	go f.startDownloads(ctx, f.end, downloads)
	for d := range downloads {
		<-d.done
		if err == nil {
			err = d.err
		}
		if err == nil {
			err = f.appendSome(ctx, d.batches)
		}
		if err != nil {
			stop()
			// A request that was given up may still be read from the buffer.
			d.buffer = &archive.Buffer{}
		}
		d.pool <- d.buffer
	}
	if err == nil {
		return ctx.Err()
	}
	return err
}

func (f *filler) startDownloads(ctx context.Context, from int64, downloads chan<- *download) {
	defer close(downloads)
	chain := f.generation.ChainOf(f.topic.saved, int(f.index))
	for _, piece := range f.topic.pieces[f.index] {
		if piece.To <= from {
			f.progress.Add(piece.SizeBytes)
			continue
		}
		d := &download{pool: f.buffers.poolFor(piece), done: make(chan struct{})}
		select {
		case d.buffer = <-d.pool:
		case <-ctx.Done():
			return
		}
		downloads <- d
		go func() {
			defer close(d.done)
			d.batches, d.err = f.o.Archive.Get(ctx, chain, piece, d.buffer)
			f.progress.Add(piece.SizeBytes)
		}()
	}
}

func (f *filler) appendSome(ctx context.Context, batches []byte) error {
	batches = f.generation.Select(f.log, batches)
	for len(batches) > 0 {
		wantedBytes, began := f.requestSize.Bytes(), time.Now()
		rest := batches
		for len(rest) > 0 && len(batches)-len(rest) < wantedBytes {
			_, rest, _ = record.Next(rest) // The archive has checked their lengths.
		}
		some := batches[:len(batches)-len(rest)]
		if err := f.append(ctx, some, f.log.Start); err != nil {
			return err
		}
		f.requestSize.Note(min(wantedBytes, archive.PieceBytes), len(some), began)
		batches = rest
	}
	return nil
}

// finish gives the log its start and its end, even if it has no record there. Otherwise new records
// would get offsets that the groups have passed.
//
// The last call makes the log durable. An open topic is never filled again, so nobody would notice
// what a power failure has taken from it.
func (f *filler) finish(ctx context.Context) error {
	if f.log.Start < f.log.End && f.end < f.log.End {
		if err := f.append(ctx, record.EmptyBatch(f.log.End-1, time.Now().UnixMilli()), f.log.Start); err != nil {
			return err
		}
	}
	return f.append(ctx, nil, f.log.Start)
}

func (f *filler) append(ctx context.Context, batches []byte, start int64) error {
	return request.Retry(ctx, admin.RetryTimeout, func() (err error) {
		if f.leader < 0 {
			if f.leader, err = f.o.Client.LeaderOf(ctx, f.partition()); err != nil {
				return err
			}
		}
		topic := request.Topic{Name: f.topic.Name, ID: f.topic.id}
		end, err := backupwire.Append(ctx, f.o.Client.To(f.leader), topic, f.index, f.topic.label, f.end, batches, start)
		if err == nil || errors.Is(err, backupwire.ErrBehind) {
			f.end = end
		} else {
			f.leader = -1
		}
		return admin.ExplainDenial(err, "Alter on the cluster, and Write on the topic")
	})
}
