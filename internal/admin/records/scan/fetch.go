package scan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchWait is how long a leader may wait for records, such as those of a remote segment.
const fetchWait = 500 * time.Millisecond

var errNoRecords = request.Transient(errors.New("the leader sends no records; its remote store may be slow or down"))

// fetch asks a partition's leader for more batches, and waits for a leader if necessary. The
// caller repeats it until the cursor has batches, has failed, or is at its end.
func (s *scan) fetch(ctx context.Context, c *cursor) error {
	partition := c.unread.Partition
	if s.early[s.leaders[partition]] != nil {
		return s.takeEarly(ctx, s.leaders[partition])
	}
	size := 0
	err := s.silent[s.leaders[partition]]
	if err == nil {
		size, err = s.fetchPatiently(ctx, c)
	}
	switch {
	case err == nil:
		return s.pace(ctx, size)
	case errors.Is(err, ErrDeleted), errors.Is(err, ErrNoTopic):
		return s.skip(ctx, err)
	case errors.As(err, new(leaderError)):
		s.silent[s.leaders[partition]] = err
	}
	c.failure = fmt.Errorf("cannot read partition %d at offset %d: %w", partition, c.fetchOffset(), err)
	if s.isResumed {
		return ctx.Err()
	}
	return s.skip(ctx, c.failure)
}

func (s *scan) fetchPatiently(ctx context.Context, c *cursor) (size int, err error) {
	size, err = s.fetchOnce(ctx, s.withOthers(c))
	if !request.IsTransient(err) {
		return size, err
	}
	// The wait for a quota does not count, or one change of the leader after it would end the scan.
	deadline := time.Now().Add(s.options.Patience - s.throttled)
	again := func(err error) bool { return request.IsTransient(err) && time.Since(deadline) < s.throttled }
	// From here on the partition is fetched alone, because another partition may have a hung disk.
	err = backoff.Retry(ctx, backoff.Backoff{First: 20 * time.Millisecond, Max: time.Second}, again, func() error {
		if err := s.refresh(ctx); err != nil {
			return err
		}
		size, err = s.fetchOnce(ctx, []*cursor{c})
		if errors.Is(err, errNoRecords) && s.isOnDisk(ctx, c) {
			// Apache Kafka's cleaner may remove the last batches of a log without a trace.
			c.accept(nil, s.maxFetchBytes)
			return nil
		}
		return err
	})
	return size, err
}

// withOthers returns c, followed by the other partitions of its leader that will need a fetch soon.
func (s *scan) withOthers(c *cursor) []*cursor {
	chosen := []*cursor{c}
	room := min(maxResponseBytes, s.options.MemoryBytes-s.heldBytes) - c.fetchBytes
	place := slices.Index(s.cursors, c)
	for i := 1; i < len(s.cursors) && room > 0; i++ {
		other := s.cursors[(place+i)%len(s.cursors)]
		hasSameLeader := s.leaders[other.unread.Partition] == s.leaders[c.unread.Partition]
		if hasSameLeader && other.hasRoom() && other.fetchBytes <= room && s.asksCommitted(other) == s.asksCommitted(c) {
			chosen = append(chosen, other)
			room -= other.fetchBytes
		}
	}
	return chosen
}

// asksCommitted reports whether the next fetch uses read_committed. A scan of uncommitted records
// does so up to the last stable offset, because only then does the leader list what is aborted.
func (s *scan) asksCommitted(c *cursor) bool {
	return !s.options.Uncommitted || c.fetchOffset() < c.stable
}

// fetchOnce returns the size of the response, and the error of the first cursor. The other cursors
// meet their errors again when their turn has come.
func (s *scan) fetchOnce(ctx context.Context, cursors []*cursor) (int, error) {
	r, err := s.askWhenAllowed(ctx, s.leaders[cursors[0].unread.Partition], s.newFetch(cursors))
	if err != nil {
		return 0, err
	}
	for _, other := range cursors[1:] {
		s.offer(other, r.answers)
	}
	c := cursors[0]
	err = s.take(c, r.answers[c.unread.Partition])
	if errors.Is(err, kerr.OffsetOutOfRange) {
		err = s.moveToStart(ctx, c)
	}
	return r.size, err
}

// offer is like take, for a cursor that does not wait for the answer.
func (s *scan) offer(c *cursor, all answers) {
	if s.take(c, all[c.unread.Partition]) != nil {
		c.mustBeFirst = c.fetchBytes == s.maxFetchBytes
		c.fetchBytes = min(8*c.fetchBytes, s.maxFetchBytes)
	}
}

func (s *scan) newFetch(cursors []*cursor) *kmsg.FetchRequest {
	var wanted []kmsg.FetchRequestTopicPartition
	for _, c := range cursors {
		wanted = append(wanted, request.FetchFrom(c.unread.Partition, request.NoEpoch, c.fetchOffset(), int32(c.fetchBytes)))
	}
	req := request.NewFetch(s.topic, maxResponseBytes, wanted...)
	req.IsolationLevel = isolationLevel(s.asksCommitted(cursors[0]))
	req.MinBytes = 1
	req.MaxWaitMillis = int32(fetchWait.Milliseconds())
	return req
}

// answers are the entries of a response, by partition.
type answers map[int32]*kmsg.FetchResponseTopicPartition

// reply is the response to a fetch.
type reply struct {
	answers    answers
	size       int
	mutedUntil time.Time // mutedUntil is zero unless a quota throttles the client.
}

func (r reply) isWithheld() bool { return len(r.answers) == 0 && !r.mutedUntil.IsZero() }

// askWhenAllowed sends one fetch, and sends it again as long as a quota holds the records back.
func (s *scan) askWhenAllowed(ctx context.Context, leader int32, req *kmsg.FetchRequest) (reply, error) {
	since := time.Now()
	for {
		s.throttled += max(0, time.Until(s.quota.mutedUntil[leader]))
		if err := s.quota.await(ctx, leader, since); err != nil {
			return reply{}, err
		}
		r, err := ask(ctx, s.at(leader), req)
		s.quota.mutedUntil[leader] = r.mutedUntil
		if err != nil || !r.isWithheld() {
			return r, err
		}
	}
}

func ask(ctx context.Context, leader kmsg.Requestor, req *kmsg.FetchRequest) (reply, error) {
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return reply{}, err
	}
	r := reply{answers: answers{}}
	if resp.ThrottleMillis > 0 {
		r.mutedUntil = time.Now().Add(time.Duration(resp.ThrottleMillis) * time.Millisecond)
	}
	for _, topic := range resp.Topics {
		for _, answer := range topic.Partitions {
			r.answers[answer.Partition] = &answer
			r.size += len(answer.RecordBatches)
		}
	}
	for _, answer := range r.answers {
		answer.RecordBatches = ownCopy(answer.RecordBatches, r.size)
	}
	return r, request.Answer(resp.ErrorCode, nil)
}

// take gives a cursor the answer for its partition, which may be nil.
func (s *scan) take(c *cursor, answer *kmsg.FetchResponseTopicPartition) error {
	if answer == nil {
		return request.ErrIncomplete
	}
	if answer.ErrorCode != 0 {
		return request.Answer(answer.ErrorCode, nil)
	}
	askedCommitted := s.asksCommitted(c)
	c.stable = answer.LastStableOffset
	if s.asksCommitted(c) != askedCommitted {
		return nil // The next fetch uses the other isolation level.
	}
	batches, err := batchesOf(answer, s.options.MaxBatchBytes)
	if err != nil {
		return err
	}
	batches = slices.DeleteFunc(batches, func(b batch) bool { return b.LastOffset() < c.fetchOffset() })
	if len(batches) == 0 {
		return whyEmpty(answer, !s.options.Uncommitted, c.unfetched.To)
	}
	s.heldBytes -= c.batchBytes
	c.accept(batches, s.maxFetchBytes)
	s.heldBytes += c.batchBytes
	return nil
}

func whyEmpty(answer *kmsg.FetchResponseTopicPartition, committed bool, expectedEnd int64) error {
	end := answer.HighWatermark
	if committed {
		end = answer.LastStableOffset
	}
	switch {
	case answer.PreferredReadReplica >= 0:
		return fmt.Errorf("the leader's replica selector sends readers without a rack to broker %d", answer.PreferredReadReplica)
	case len(answer.RecordBatches) > 0:
		return request.ErrIncomplete
	case end < expectedEnd:
		// The high watermark of a new leader is behind for a moment.
		return request.Transient(fmt.Errorf("the partition now ends at offset %d instead of %d", end, expectedEnd))
	}
	return errNoRecords
}

// isOnDisk reports whether the fetch offset is certainly not in a remote segment. Only then does an
// empty answer prove that there are no more records, because a slow remote read gives one too.
func (s *scan) isOnDisk(ctx context.Context, c *cursor) bool {
	const versionWithTiers = 8 // KIP-405
	req := request.NewListOffsets(request.EarliestLocal, s.partitionOf(c))
	resp, err := req.RequestWith(ctx, s.at(s.leaders[c.unread.Partition]))
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return false
	}
	local := resp.Topics[0].Partitions[0]
	return resp.Version < versionWithTiers || local.ErrorCode == 0 && 0 <= local.Offset && local.Offset <= c.fetchOffset()
}

// moveToStart handles OFFSET_OUT_OF_RANGE. It returns ErrDeleted if the cursor can go on.
func (s *scan) moveToStart(ctx context.Context, c *cursor) error {
	start, err := request.ListOffset(ctx, s.at(s.leaders[c.unread.Partition]), s.partitionOf(c), request.NoEpoch, request.Earliest)
	if err != nil {
		return err
	}
	if start <= c.fetchOffset() {
		return request.Transient(errors.New("the partition no longer has this offset; an unclean election may have truncated it"))
	}
	from := c.unfetched.From
	c.unfetched.From = min(start, c.unfetched.To)
	// The batch at the new start may begin with deleted records, which must not be shown.
	if c.backward {
		c.unread.From = c.unfetched.From
	} else {
		s.pass(c, from, c.unfetched.From-1)
	}
	return fmt.Errorf("the offsets %d to %d of partition %d %w", from, c.unfetched.From-1, c.unread.Partition, ErrDeleted)
}

func (s *scan) partitionOf(c *cursor) ident.TopicPartition {
	return ident.TopicPartition{Topic: s.topic.Name, Partition: c.unread.Partition}
}
