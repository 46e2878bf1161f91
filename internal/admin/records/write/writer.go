package write

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// AnswerGrace is how long an interrupted writer waits for the answers to its last requests.
	AnswerGrace = 2 * time.Second
	// quietWait is how long writes may fail before the user is told why. An election is faster.
	quietWait = 5 * time.Second
	// maxMetadataAge is when a writer looks for new partitions, as Kafka's clients do.
	maxMetadataAge = 5 * time.Minute
)

var (
	// ErrRestamped means that a batch is stored, but with the broker's time.
	ErrRestamped = errors.New("the topic replaces the timestamps")

	// Before Kafka 4.1, a Produce request has no topic id, and so reaches a new topic of that name.
	errLost = errors.New("the cluster has lost records that it had acknowledged, " +
		"as in an unclean leader election, or if the topic was deleted and created again")
)

// Options adjust a Writer.
type Options struct {
	// Patience is how long failing requests are repeated.
	Patience time.Duration
	// NeedsTimestamps ends the writing with [ErrRestamped] if the topic has LogAppendTime.
	NeedsTimestamps bool
	// Warn is told why the writing is slow, and what the writer could not check.
	Warn func(text string)
	// Progress, if set, is told the number of all written records.
	Progress func(written int64)
}

// Count says how far the writing of a partition has come. The topic has the first Written records.
// The next InDoubt records were sent, but not acknowledged: the topic has all of them or none.
type Count struct {
	Written, InDoubt int64
	// If the leader has named an invalid record, that is the record number Written+Invalid, counted
	// from 1. Otherwise Invalid is 0.
	Invalid int64
}

// Writer writes batches exactly once and in order. It is not safe for concurrent use.
//
// It works in rounds. A round sends the first waiting batch of each partition, with one request for
// each leader. A partition's next batch is sent only after all in-sync replicas have the previous
// one, so the topic always has a prefix of each partition, and at most one batch is in doubt.
type Writer struct {
	cluster    scan.Cluster
	topic      string
	options    Options
	producer   record.Producer
	partitions map[int32]*partition
	written    int64

	leaders  *scan.Leaders
	lookedUp time.Time // zero if the leaders must be looked up

	throttledUntil time.Time
	hasNamedQuota  bool
	slowSearch     sync.Once
}

// partition is what a writer remembers of a partition from one round to the next.
type partition struct {
	Count
	number int32
	// The batch that is being written, or else the next one, cannot be stored below the offset end.
	end      int64
	endKnown time.Time // when end was last the real end of the log
	hasOld   bool      // hasOld is set once an old batch has been sent.
	watch    *watch    // watch is nil unless a request may arrive late.
	attempts
}

// attempts sums up the requests with the batch that is being written.
type attempts struct {
	isOld        bool // The broker may not recognize the batch if it is repeated.
	isRepeated   bool
	isUnanswered bool // One of the requests has got no answer.
	isBlind      bool // The user may not read the log, in which the batch could already be.
	// A batch in doubt that has reached the leader is stored below the offset doubtEnd.
	doubtEnd int64
}

// Open gets a producer id for a topic, which need not exist yet.
func Open(ctx context.Context, cluster scan.Cluster, topic string, o Options) (*Writer, error) {
	w := &Writer{cluster: cluster, topic: topic, leaders: scan.NewLeaders(topic), options: o, partitions: map[int32]*partition{}}
	err := request.Retry(ctx, o.Patience, func() error {
		resp, err := request.Send[*kmsg.InitProducerIDResponse](ctx, cluster, o.Patience, kmsg.NewPtrInitProducerIDRequest())
		if err != nil {
			return err
		}
		w.producer = record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
		return request.Answer(resp.ErrorCode, nil)
	})
	if err != nil {
		return nil, scan.Denied(err, "Write", topic)
	}
	return w, nil
}

// NewPacker returns the packer for all batches of this writer. It may work on another goroutine.
func (w *Writer) NewPacker(f Format, emit func(partition int32, b record.Batch) error) *Packer {
	producer := w.producer
	p := NewPacker(f, emit)
	p.producer = &producer
	return p
}

// Written returns the number of written records in all partitions.
func (w *Writer) Written() int64 { return w.written }

// Count returns how far a partition has come.
func (w *Writer) Count(number int32) Count { return w.partition(number).Count }

func (w *Writer) partition(number int32) *partition {
	if w.partitions[number] == nil {
		w.partitions[number] = &partition{number: number}
	}
	return w.partitions[number]
}

// Leaders returns the leader of each partition, or -1.
func (w *Writer) Leaders(ctx context.Context) ([]int32, error) {
	err := request.Retry(ctx, w.options.Patience, func() error { return w.findLeaders(ctx) })
	return slices.Clone(w.leaders.ByPartition()), err
}

// Send writes all batches of a window. After an error the writer can only tell its counts.
func (w *Writer) Send(ctx context.Context, window *Window) error {
	for len(window.queues) > 0 {
		if !w.awaitQuota(ctx) {
			return ctx.Err()
		}
		err := w.advance(ctx, window)
		switch {
		case err == nil && (len(window.queues) == 0 || w.hasUnsearchedGap()):
			err = w.findDoubles(ctx)
		case errors.Is(err, errLost): // A late copy also makes the broker refuse the next sequence number.
			err = cmp.Or(w.findDoubles(ctx), err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// advance repeats a round until some batch is written.
func (w *Writer) advance(ctx context.Context, window *Window) error {
	start, hasWarned := time.Now(), false
	return request.Retry(ctx, w.options.Patience, func() error {
		before := w.written
		err := w.round(ctx, window)
		switch {
		case !request.IsTransient(err):
		case w.written > before:
			return nil // Patience counts from the last progress.
		case !hasWarned && time.Since(start) > quietWait && ctx.Err() == nil:
			hasWarned = true
			w.options.Warn(fmt.Sprintf("The command keeps trying for up to %v, because %v", w.options.Patience, err))
		}
		return err
	})
}

// awaitQuota waits as long as the leaders have demanded (KIP-219), so that this time does not count
// as a failure. It returns false if ctx ends first.
func (w *Writer) awaitQuota(ctx context.Context) bool {
	wait := time.Until(w.throttledUntil)
	if wait > quietWait && !w.hasNamedQuota {
		w.hasNamedQuota = true
		w.options.Warn(fmt.Sprintf("A quota slows the writing down. It continues in %v.", wait.Round(time.Second)))
	}
	return wait <= 0 || clock.Sleep(ctx, wait)
}

func (w *Writer) round(ctx context.Context, window *Window) error {
	if err := cmp.Or(w.findLeaders(ctx), ctx.Err()); err != nil {
		return err
	}
	var all []*delivery
	leaders := w.leaders.ByPartition()
	byLeader := map[int32][]*delivery{}
	for _, number := range slices.Sorted(maps.Keys(window.queues)) {
		d := &delivery{partition: w.partition(number), batch: window.queues[number][0]}
		if int(number) < len(leaders) && leaders[number] >= 0 {
			byLeader[leaders[number]] = append(byLeader[leaders[number]], d)
		} else {
			d.err = request.Transient(kerr.LeaderNotAvailable)
		}
		all = append(all, d)
	}
	ctx, cancel := clock.WithGrace(ctx, AnswerGrace)
	defer cancel()
	var requests sync.WaitGroup
	for id, deliveries := range byLeader {
		to := leader{request.WithTimeout(w.cluster.At(id), w.options.Patience), w.leaders.Topic(), w.search}
		requests.Go(func() { to.deliver(ctx, deliveries) })
	}
	requests.Wait()
	var worst error
	for _, d := range all {
		err := w.account(window, d)
		if err != nil && (worst == nil || request.IsTransient(worst)) {
			worst = fmt.Errorf("partition %d cannot be written: %w", d.number, err)
			w.lookedUp = time.Time{}
		}
	}
	if w.options.Progress != nil {
		w.options.Progress(w.written)
	}
	return worst
}

// account notes the result of a delivery.
func (w *Writer) account(window *Window, d *delivery) error {
	if d.throttle > time.Until(w.throttledUntil) {
		w.throttledUntil = time.Now().Add(d.throttle)
	}
	if !d.isWritten {
		return w.explain(d.err)
	}
	hasGoneBack := d.offset < d.end
	d.updateWatch()
	d.attempts = attempts{}
	window.removeFirst(d.number)
	w.written += d.records()
	d.Written += d.records()
	d.InDoubt = 0
	d.end = d.offset + d.records()
	d.endKnown = time.Now()
	switch {
	case hasGoneBack:
		return errLost
	case d.isRestamped && w.options.NeedsTimestamps:
		return ErrRestamped
	}
	return nil
}

func (w *Writer) explain(err error) error {
	switch {
	case errors.Is(err, kerr.OutOfOrderSequenceNumber):
		return errLost
	case errors.Is(err, kerr.KafkaStorageError):
		return fmt.Errorf("the disk of its leader is full or has failed: %w", err)
	}
	return scan.Denied(err, "Write", w.topic)
}

func (w *Writer) findLeaders(ctx context.Context) error {
	if time.Since(w.lookedUp) < maxMetadataAge {
		return nil
	}
	if w.written == 0 { // The last answer may have been about a deleted topic of the same name.
		w.leaders = scan.NewLeaders(w.topic)
	}
	err := w.leaders.LookUp(ctx, request.WithTimeout(w.cluster, w.options.Patience))
	switch {
	case err == nil:
		w.lookedUp = time.Now()
	case scan.IsMissing(err):
		return request.Transient(err) // The broker's metadata may be stale.
	}
	return scan.Denied(err, "Write", w.topic)
}
