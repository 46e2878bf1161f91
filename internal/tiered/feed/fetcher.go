package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// longPoll is how long a Fetch waits for records. A leader change closes the connection, and so
// ends the wait early.
const longPoll = 10 * time.Second

// fetcher reads the partitions of __remote_log_metadata that one broker leads, over a dedicated
// connection. A new fetcher replaces it when the leader epoch of one of these partitions changes.
type fetcher struct {
	f       *Feed
	broker  int32
	led     []leadership
	to      kmsg.Requestor
	cursors []*cursor
	warned  bool

	cancel context.CancelFunc
	done   chan struct{}
}

// cursor tracks a fetcher's progress in one partition of __remote_log_metadata. The fetcher asks
// for the end offset, compares its last applied batch with the leader's, and then reads. If a
// request fails, it starts again with the first of these phases.
type cursor struct {
	leadership
	shard   *shard
	phase   phase
	end     int64 // the leader's end offset, from ListOffsets
	pause   backoff.Backoff
	retryAt time.Time
}

type phase int

const (
	askingForEnd phase = iota
	comparing          // refetching the last applied batch, to check that the leader has it too
	reading
)

func (f *Feed) startFetcher(broker int32, led []leadership) *fetcher {
	ctx, cancel := context.WithCancel(f.ctx)
	client, closeClient := f.o.Connect()
	r := &fetcher{f: f, broker: broker, led: led, to: client(broker), cancel: cancel, done: make(chan struct{})}
	for _, l := range led {
		r.cursors = append(r.cursors, &cursor{leadership: l, shard: f.shards[l.partition], pause: newBackoff()})
	}
	go func() {
		defer close(r.done)
		defer closeClient()
		for ctx.Err() == nil {
			r.askForEnds(ctx)
			r.fetch(ctx)
		}
	}()
	return r
}

func (r *fetcher) stop() {
	r.cancel()
	<-r.done
}

// askForEnds fetches the end offsets of the partitions in phase askingForEnd whose retry is due. It
// uses ListOffsets instead of the high watermark in a Fetch response: a new leader's high watermark
// may lag, but the leader refuses ListOffsets until it has caught up (KIP-207).
func (r *fetcher) askForEnds(ctx context.Context) {
	var due []*cursor
	var partitions []ident.TopicPartition
	for _, c := range r.cursors {
		if c.phase == askingForEnd && !time.Now().Before(c.retryAt) {
			due = append(due, c)
			partitions = append(partitions, c.topicPartition())
		}
	}
	if len(due) == 0 {
		return
	}
	req := request.NewListOffsets(request.Latest, partitions...)
	for i, c := range due {
		req.Topics[0].Partitions[i].CurrentLeaderEpoch = c.epoch
	}
	ends, sendErr := request.ListOffsets(ctx, request.WithTimeout(r.to, requestTimeout), req)
	for _, c := range due {
		end, err := ends.Of(c.topicPartition())
		if err != nil {
			r.fail(ctx, c, cmp.Or(sendErr, err))
			continue
		}
		c.end = end
		if c.end < c.shard.position {
			r.f.restart(c.shard, fmt.Sprintf("the partition ends at offset %d", c.end))
		}
		c.phase = comparing
		if !c.shard.last.known {
			r.confirm(c)
			r.publish(c, nil)
		}
		if c.phase == reading && c.shard.position == c.end {
			r.succeed(c)
		}
	}
}

// confirm records that the batches applied so far match the current leader's log, so that reading
// can continue.
func (r *fetcher) confirm(c *cursor) {
	c.phase = reading
	r.f.update(func() {
		c.shard.leader = r.broker
		c.shard.leaderSince = c.epoch
	})
}

// publish wakes the goroutines that wait for this partition's records to be applied. If the fetcher
// has missed records, publish instead makes it read the partition again from the start.
func (r *fetcher) publish(c *cursor, changed changes) {
	if c.shard.position >= c.end && r.f.settleMissed(c.shard) {
		c.phase = askingForEnd
		return
	}
	r.f.publish(c.shard, c.end, changed)
}

// fetch sends one Fetch for all partitions that are ready. The request waits at most until the next
// retry of a failed partition is due.
func (r *fetcher) fetch(ctx context.Context) {
	wait := longPoll
	var ready []*cursor
	var wanted []kmsg.FetchRequestTopicPartition
	for _, c := range r.cursors {
		switch c.phase {
		case askingForEnd:
			wait = min(wait, time.Until(c.retryAt))
			continue
		case comparing:
			wanted = append(wanted, c.from(c.shard.last.base))
		case reading:
			wanted = append(wanted, c.from(c.shard.position))
		}
		ready = append(ready, c)
	}
	if len(ready) == 0 {
		clock.Sleep(ctx, wait)
		return
	}
	for i, answer := range fetch(ctx, r.to, r.f.topicID, wanted, wait) {
		c := ready[i]
		err := answer.Err
		if errors.Is(err, kerr.OffsetOutOfRange) {
			err = r.outOfRange(ctx, c, wanted[i].FetchOffset)
		} else if err == nil {
			err = r.take(c, answer.Batches)
		}
		if err != nil {
			r.fail(ctx, c, err)
		}
	}
	// The leader fills a response in request order up to a size limit. Rotate the partitions, so
	// that none starves.
	r.cursors = append(r.cursors[1:], r.cursors[0])
}

// take applies the batches of a response.
func (r *fetcher) take(c *cursor, batches []byte) error {
	if len(batches) == 0 {
		return nil
	}
	changed := changes{}
	defer func() {
		if c.phase == reading {
			r.publish(c, changed)
		}
	}()
	for c.phase != askingForEnd {
		b, rest, err := record.Next(batches)
		if errors.Is(err, io.EOF) || errors.Is(err, record.ErrTruncated) {
			break // Apache Kafka cuts the last batch at the limit of the response.
		}
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil {
			return fmt.Errorf("the batch at offset %d: %w", c.shard.position, err)
		}
		batches = rest
		if c.phase == comparing {
			r.compare(c, b)
		} else if b.NextOffset() > c.shard.position {
			r.f.apply(c.shard, b, changed)
		}
	}
	r.succeed(c)
	return nil
}

// compare checks that b, fetched from the current leader, equals the last applied batch. If so, all
// earlier batches match too. If not, the partition is read again from the start.
func (r *fetcher) compare(c *cursor, b record.Batch) {
	if markOf(b) == c.shard.last {
		r.confirm(c)
		return
	}
	r.f.restart(c.shard, fmt.Sprintf("the partition has other records at offset %d", c.shard.last.base))
	c.phase = askingForEnd
}

// outOfRange handles OFFSET_OUT_OF_RANGE. If offset is below the log start, it skips to the log
// start. Otherwise the leader's log was truncated, and it returns the error. The retry compares the
// fetcher's state with the leader's log, and so detects the truncation.
func (r *fetcher) outOfRange(ctx context.Context, c *cursor, offset int64) error {
	start, err := c.offset(ctx, r.to, request.Earliest)
	if err != nil {
		return err
	}
	if start <= offset {
		return kerr.OffsetOutOfRange
	}
	r.f.skipTo(c.shard, start)
	c.phase = askingForEnd
	return nil
}

func (r *fetcher) succeed(c *cursor) {
	c.pause.Reset()
	r.f.noteFailure(c.shard, nil)
}

func (r *fetcher) fail(ctx context.Context, c *cursor, err error) {
	if ctx.Err() != nil {
		return
	}
	c.phase = askingForEnd
	c.retryAt = time.Now().Add(c.pause.Next())
	r.f.noteFailure(c.shard, fmt.Errorf("cannot read it from broker %d: %w", r.broker, err))
	if errors.Is(err, kerr.TopicAuthorizationFailed) && !r.warned {
		r.warned = true
		r.f.o.Logger.Warn(
			"this broker may not read the topic that lists the remote segments; allow the brokers' principal to read and write it",
			"partition", c.shard.name(), "leader", r.broker)
	}
}
