package distant

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// longestCopy ends the measurement of a slow catch-up, or of a slow TCP copy.
const longestCopy = 6 * time.Second

const recordsInLargeBatch = 250

func largeBatch() []byte { return load.Batch(recordsInLargeBatch, 1000, time.Now().UnixMilli()) }

// steady measures producers with acks=all that keep 16 MB in flight, more than a link holds.
func steady(partitions int) func(*run) error {
	return func(r *run) error {
		return r.Rounds(func() (harness.Figures, error) {
			t, err := r.create(partitions, on(1, 2, 3))
			if err != nil {
				return nil, err
			}
			rate, err := r.commitRate(t)
			if err != nil {
				return nil, err
			}
			// This write waits behind the requests in flight, which must not reach the next round.
			if err := load.WriteEach(r.ctx, t.partitions, oneRecord()); err != nil {
				return nil, err
			}
			return harness.Figures{harness.MBps: rate}, r.dropAll()
		})
	}
}

// commitRate returns the MB/s at which the high watermarks of a topic rise under full load. The
// load's own count leaves out the requests that were in flight when the measurement began.
func (r *run) commitRate(t topic) (float64, error) {
	c, err := r.open(r.addr(1))
	if err := errors.Join(err, r.TouchMemory(r.ctx, r.Options.Touch)); err != nil {
		return 0, err
	}
	var first, last int64
	var errFirst, errLast error
	var used harness.Usage
	stop := func() harness.Usage { return used }
	p := load.Produce{
		Addrs: t.leaders(), Topic: t.name, Acks: -1, Batch: largeBatch(), Conns: 16, InFlight: 4,
		Time:   2 * r.Time,   // a slow follower confirms megabytes at once, and less than once a second
		Warmup: 30 * r.delay, // TCP opens its window meanwhile
		Began: func() {
			first, errFirst = committedRecords(c, t)
			stop = r.Measured()
		},
		Ended: func() {
			last, errLast = committedRecords(c, t)
			used = stop()
		},
	}
	_, err = p.Run(r.ctx)
	batches := float64(last-first) / recordsInLargeBatch
	return batches * float64(len(p.Batch)) / 1e6 / used.Elapsed.Seconds(), errors.Join(err, errFirst, errLast)
}

// committedRecords returns the sum of the high watermarks of a topic of one leader.
func committedRecords(c *load.Conn, t topic) (sum int64, err error) {
	const latest = -1
	wanted := kmsg.ListOffsetsRequestTopic{Topic: t.name}
	for _, p := range t.partitions {
		wanted.Partitions = append(wanted.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p.Index, Timestamp: latest})
	}
	req := &kmsg.ListOffsetsRequest{Version: 3, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{wanted}}
	err = c.Ask(load.NewQuery(req, func(resp *kmsg.ListOffsetsResponse) (err error) {
		for _, p := range resp.Topics[0].Partitions {
			sum += p.Offset
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
		return err
	}))
	return sum, err
}

// backlog is a large partition that only broker 1 has.
type backlog struct {
	topic
	bytes int64
}

func (r *run) createBacklog() (b backlog, err error) {
	if b.topic, err = r.createEmpty(1, on(1)); err != nil {
		return b, err
	}
	batch := largeBatch()
	count := r.CatchUpMB * 1e6 / len(batch)
	b.bytes = int64(count * len(batch))
	return b, errors.Join(r.fill(b.topic, batch, count), r.TouchMemory(r.ctx, r.Options.Touch))
}

// copyBacklog gives a backlog a replica on broker 2, and returns the MB/s at which the replica
// grows from its first bytes on.
func (r *run) copyBacklog(b backlog) (float64, error) {
	follower, err := r.open(r.addr(2))
	if err != nil {
		return 0, err
	}
	if err := r.reassign(b.topic, 1, 2); err != nil {
		return 0, err
	}
	defer r.Measured()() // for the profile
	var began time.Time
	var first, size int64
	err = r.poll(func() (_ bool, err error) {
		size, err = sizeOn(follower, b.topic)
		if first == 0 {
			began, first = time.Now(), size
		}
		return size >= b.bytes || time.Since(began) > longestCopy, err
	})
	return float64(size-first) / 1e6 / time.Since(began).Seconds(), err
}

// catchUp compares a new replica with a TCP copy of as many bytes, right before it on the same
// link.
func catchUp(r *run) error {
	return r.Rounds(func() (harness.Figures, error) {
		b, err := r.createBacklog()
		if err != nil {
			return nil, err
		}
		f, err := r.copyPlainly(b.bytes)
		if err != nil {
			return nil, err
		}
		if f[harness.MBps], err = r.copyBacklog(b); err != nil {
			return nil, err
		}
		f[harness.OfTCP] = f[harness.MBps] / f[tcpMBps]
		return f, r.dropAll()
	})
}

// besideCatchUp measures acks=all of a topic that shares its leader and a follower with a catch-up.
func besideCatchUp(r *run) error {
	return r.Rounds(func() (harness.Figures, error) {
		other, err := r.create(1, on(1, 2, 3))
		if err != nil {
			return nil, err
		}
		b, err := r.createBacklog()
		if err != nil {
			return nil, err
		}
		var rate float64
		took, err := r.beside(other, func() (err error) {
			rate, err = r.copyBacklog(b)
			return err
		})
		if err != nil {
			return nil, err
		}
		return r.inRoundTrips(took).Add(harness.Figures{harness.MBps: rate}), r.dropAll()
	})
}
