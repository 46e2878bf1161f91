package mirror

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
)

// pollEvery is how often the target is asked how far it has come.
const pollEvery = 20 * time.Millisecond

// backlog is a topic that is filled while its copier is paused. Its sizes are bytes of the source.
type backlog struct {
	*run
	copier  copier
	copies  []load.Partition
	target  *load.Conn
	batch   []byte
	written int64
}

// newBacklog creates a topic whose batches are all the same, and returns when it is being copied.
func (r *run) newBacklog(partitions int, batch []byte, t tuning) (*backlog, error) {
	topics := load.Topics{Name: "backlog", Count: 1, Partitions: partitions, Replicas: 1}
	if _, err := r.create(topics); err != nil {
		return nil, err
	}
	b := &backlog{run: r, batch: batch}
	var err error
	if b.copier, b.copies, err = r.follow(topics, t); err != nil {
		return nil, err
	}
	if b.target, err = load.Open(r.ctx, load.DialTCP, r.targetAddr()); err != nil {
		return nil, err
	}
	if err := b.write(1); err != nil {
		return nil, err
	}
	return b, r.awaitRecords(b.copies, int(record.Batch(batch).NumRecords()))
}

// create creates topics at the source, and returns their partitions.
func (r *run) create(topics load.Topics) ([]load.Partition, error) {
	if err := topics.Create(r.ctx, r.sourceAddr()); err != nil {
		return nil, err
	}
	return topics.Serving(r.ctx, r.sourceAddr())
}

// write writes some batches to each partition of the source.
func (b *backlog) write(batches int) error {
	b.written += int64(batches * len(b.copies) * len(b.batch))
	return load.Fill(b.ctx, b.copies[0].Topic, slices.Repeat([]string{b.sourceAddr()}, len(b.copies)), b.batch, batches)
}

// grow pauses the copier, and writes until it is behind by the given bytes.
func (b *backlog) grow(bytes int64) error {
	if err := b.copier.pause(); err != nil {
		return err
	}
	copied, err := b.copied()
	if err != nil {
		return err
	}
	missing := max(bytes-(b.written-copied), 0)
	return errors.Join(b.write(int(missing)/len(b.batch)/len(b.copies)), b.Sync(b.ctx))
}

// resume lets the copier go on, with memory for the page cache.
func (b *backlog) resume() error {
	return errors.Join(b.TouchMemory(b.ctx, b.Options.Touch), b.copier.resume())
}

// copied returns the bytes whose records are below the target's high watermarks.
func (b *backlog) copied() (int64, error) {
	records, err := countRecords(b.target, b.copies)
	return records * int64(len(b.batch)) / int64(record.Batch(b.batch).NumRecords()), err
}

// countRecords returns the sum of the high watermarks of some partitions of one leader.
func countRecords(c *load.Conn, partitions []load.Partition) (sum int64, err error) {
	req := &kmsg.ListOffsetsRequest{Version: 3, ReplicaID: -1}
	for _, topic := range load.ByTopic(partitions) {
		wanted := kmsg.ListOffsetsRequestTopic{Topic: topic[0].Topic}
		for _, p := range topic {
			end := kmsg.ListOffsetsRequestTopicPartition{Partition: p.Index, Timestamp: request.Latest}
			wanted.Partitions = append(wanted.Partitions, end)
		}
		req.Topics = append(req.Topics, wanted)
	}
	err = c.Ask(load.NewQuery(req, func(resp *kmsg.ListOffsetsResponse) error {
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return fmt.Errorf("the end of %s-%d: %w", topic.Topic, p.Partition, err)
				}
				sum += p.Offset
			}
		}
		return nil
	}))
	return sum, err
}

// progress is how many bytes the target had at some time.
type progress struct {
	at    time.Time
	bytes int64
}

// mbpsSince returns the rate between two moments.
func (p progress) mbpsSince(before progress) float64 {
	return float64(p.bytes-before.bytes) / 1e6 / p.at.Sub(before.at).Seconds()
}

func (b *backlog) progress() (progress, error) {
	bytes, err := b.copied()
	return progress{time.Now(), bytes}, err
}

// watch waits until the target has everything, but not longer than the given time. It returns the
// last change that it saw, because a copy grows in steps.
func (b *backlog) watch(longest time.Duration) (progress, error) {
	last, err := b.progress()
	for end := time.Now().Add(longest); err == nil && last.bytes < b.written && time.Now().Before(end); {
		if err := load.Sleep(b.ctx, pollEvery); err != nil {
			return last, err
		}
		var now progress
		now, err = b.progress()
		if now.bytes != last.bytes {
			last = now
		}
	}
	if err == nil && last.bytes > b.written {
		err = fmt.Errorf("the target has records of %d bytes, but only %d were written", last.bytes, b.written)
	}
	return last, err
}

// drain resumes the copier, and returns the MB/s from then on. That includes the time in which it
// connects and TCP opens its window.
func (b *backlog) drain(longest time.Duration) (harness.Figures, error) {
	if err := b.TouchMemory(b.ctx, b.Options.Touch); err != nil {
		return nil, err
	}
	first, err := b.progress()
	if err != nil {
		return nil, err
	}
	stop := b.Measured()
	errResume := b.copier.resume()
	last, err := b.watch(longest)
	used := stop()
	if err == nil && last.bytes == first.bytes {
		err = fmt.Errorf("nothing was copied for %v", longest)
	}
	return used.Figures(0, last.bytes-first.bytes).Add(harness.Figures{harness.MBps: last.mbpsSince(first)}), errors.Join(errResume, err)
}
