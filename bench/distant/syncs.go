package distant

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// The figures of the cases with slow syncs.
const (
	seconds     = "s"
	syncs       = "syncs"
	longestWait = "longest wait in syncs"
	sinceAnswer = "s from the first answer"
)

// timed returns how long work takes, and how many syncs a broker begins meanwhile.
func (r *run) timed(broker int32, work func() error) (harness.Figures, error) {
	before, began := r.host(broker).Syncs(), time.Now()
	err := work()
	return harness.Figures{seconds: time.Since(began).Seconds(), syncs: float64(r.host(broker).Syncs() - before)}, err
}

// deleteRecords measures one request that raises the start of many partitions. The answer waits for
// the followers. A producer of another topic keeps them fetching, as in a busy cluster.
func deleteRecords(r *run) error {
	other, err := r.create(1, on(1, 2, 3))
	if err != nil {
		return err
	}
	t, err := r.create(r.Partitions, on(1, 2, 3))
	if err != nil {
		return err
	}
	if err := r.fill(t, oneRecord(), r.Options.Rounds+1); err != nil {
		return err
	}
	start := int64(0)
	return r.Rounds(func() (f harness.Figures, err error) {
		if err := r.slowSyncs(); err != nil {
			return nil, err
		}
		start++
		defer r.Measured()() // for the profile
		_, err = r.beside(other, func() (err error) {
			f, err = r.timed(1, func() error { return r.deleteBefore(t, start) })
			return err
		})
		return f, err
	})
}

// deleteBefore deletes the records before an offset from all partitions of a topic of one leader.
func (r *run) deleteBefore(t topic, offset int64) error {
	wanted := kmsg.DeleteRecordsRequestTopic{Topic: t.name}
	for _, p := range t.partitions {
		wanted.Partitions = append(wanted.Partitions, kmsg.DeleteRecordsRequestTopicPartition{Partition: p.Index, Offset: offset})
	}
	req := &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: adminTimeoutMs, Topics: []kmsg.DeleteRecordsRequestTopic{wanted}}
	return load.Ask(r.ctx, t.partitions[0].Leader, load.NewQuery(req, func(resp *kmsg.DeleteRecordsResponse) error {
		for _, p := range resp.Topics[0].Partitions {
			if p.ErrorCode != 0 || p.LowWatermark != offset {
				return fmt.Errorf("partition %d: start %d in place of %d, error %d", p.Partition, p.LowWatermark, offset, p.ErrorCode)
			}
		}
		return load.WantCount("partitions", len(resp.Topics[0].Partitions), len(t.partitions))
	}))
}

// addReplicas measures how long a producer of another topic waits while many partitions get a
// second replica. Their logs no longer start at 0, like those of a topic that is older than its
// retention.
func addReplicas(r *run) error {
	other, err := r.create(1, on(1, 2, 3))
	if err != nil {
		return err
	}
	t, err := r.create(r.Partitions, on(1))
	if err != nil {
		return err
	}
	if err := errors.Join(r.fill(t, oneRecord(), 1), r.deleteBefore(t, 1), r.slowSyncs()); err != nil {
		return err
	}
	return r.Once(func() (f harness.Figures, err error) {
		took, err := r.beside(other, func() (err error) {
			f, err = r.timed(2, func() error {
				if err := r.reassign(t, 1, 2); err != nil {
					return err
				}
				return r.awaitISR(t, 1, 2)
			})
			return err
		})
		if err != nil {
			return nil, err
		}
		f[longestWait] = float64(took.percentile(100)) / float64(r.SyncTime)
		return f, nil
	})
}

// rejoin measures the return of a killed leader that must truncate each of its partitions.
func rejoin(r *run) error {
	t, err := r.create(r.Partitions, on(1, 2, 3))
	if err != nil {
		return err
	}
	r.created = nil // a broker may keep what it truncates, so this is the last case
	if err := errors.Join(r.diverge(t), r.slowSyncs()); err != nil {
		return err
	}
	return r.Once(func() (harness.Figures, error) {
		var answered time.Time
		f, err := r.timed(1, func() error {
			if err := r.node(1).Restart(r.ctx); err != nil {
				return err
			}
			answered = time.Now()
			return r.awaitISR(t, 2, brokers)
		})
		f[sinceAnswer] = time.Since(answered).Seconds()
		return f, err
	})
}

// diverge kills broker 1 while it has a record in each partition that the other brokers lack. Then
// broker 2 leads, and writes another record at the same offset.
func (r *run) diverge(t topic) error {
	if err := r.network.CutOff(r.host(1)); err != nil {
		return err
	}
	if err := r.writeSecondRecord(t, 1, 1); err != nil {
		return err
	}
	r.node(1).Kill()
	// The kernel goes on sending what the killed process has written, so the link stays cut until
	// the others have a new leader.
	if err := r.awaitISR(t, 2, brokers-1); err != nil {
		return err
	}
	for i := range t.partitions {
		t.partitions[i].Leader = r.addr(2)
	}
	if _, err := load.Leaders(r.ctx, r.addr(2), []string{t.name}, len(t.partitions), brokers-1); err != nil {
		return err
	}
	return errors.Join(r.writeSecondRecord(t, 2, -1), r.network.Heal())
}

// writeSecondRecord writes a record to each partition, and checks that the record gets offset 1.
func (r *run) writeSecondRecord(t topic, leader int32, acks int16) error {
	written := kmsg.ProduceRequestTopic{Topic: t.name}
	for _, p := range t.partitions {
		written.Partitions = append(written.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p.Index, Records: oneRecord()})
	}
	req := &kmsg.ProduceRequest{Version: 11, Acks: acks, TimeoutMillis: adminTimeoutMs, Topics: []kmsg.ProduceRequestTopic{written}}
	return load.Ask(r.ctx, r.addr(leader), load.NewQuery(req, func(resp *kmsg.ProduceResponse) error {
		for _, p := range resp.Topics[0].Partitions {
			if p.ErrorCode != 0 || p.BaseOffset != 1 {
				return fmt.Errorf("partition %d: offset %d in place of 1, and error code %d", p.Partition, p.BaseOffset, p.ErrorCode)
			}
		}
		return nil
	}))
}
