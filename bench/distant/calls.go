package distant

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// The figures that count what one request costs broker 1.
const (
	reads   = "reads"
	writes  = "writes"
	packets = "packets"
)

// counters returns the system calls of broker 1 that read and write files or sockets, and the TCP
// packets that its host has sent. A sendfile counts as both a read and a write.
func (r *run) counters() (harness.Figures, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", r.node(1).Pid()))
	if err != nil {
		return nil, err
	}
	_, calls, _ := strings.Cut(string(text), "syscr:")
	var read, written float64
	if _, err := fmt.Sscanf(calls, " %g\nsyscw: %g", &read, &written); err != nil {
		return nil, fmt.Errorf("the counts of system calls in %q: %w", text, err)
	}
	return harness.Figures{reads: read, writes: written, packets: tcpCounter(r.node(1), "snmp", "OutSegs")}, nil
}

// countCalls measures what a query adds to the counters. The broker's other work can only add to
// them too, so a round has the least of several queries.
func (r *run) countCalls(q load.Query) error {
	c, err := r.open(r.addr(1))
	if err != nil {
		return err
	}
	return r.WarmRounds(func() (harness.Figures, error) {
		least := harness.Figures{}
		for range 20 {
			time.Sleep(5 * time.Millisecond) // the broker finishes the previous request
			before, errBefore := r.counters()
			errQuery := c.Ask(q)
			time.Sleep(time.Millisecond) // a call is counted only when it returns
			after, errAfter := r.counters()
			if err := errors.Join(errBefore, errQuery, errAfter); err != nil {
				return nil, err
			}
			for name, n := range after {
				if added := n - before[name]; added > 0 && (least[name] == 0 || added < least[name]) {
					least[name] = added
				}
			}
		}
		return least, load.WantCount("counters grew", len(least), 3)
	})
}

// offsetByTime asks for the first record after 100 MB of records with one timestamp.
func offsetByTime(r *run) error {
	const recordsInBatch = 16
	batches, now := r.Size(6000, 600), time.Now().UnixMilli()
	t, err := r.createEmpty(1, on(1))
	if err != nil {
		return err
	}
	err = errors.Join(r.fill(t, load.Batch(recordsInBatch, 1000, now), batches), r.fill(t, load.Batch(recordsInBatch, 1000, now+1), 10))
	if err != nil {
		return err
	}
	req := &kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: t.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: now + 1}}},
	}}
	return r.countCalls(load.NewQuery(req, func(resp *kmsg.ListOffsetsResponse) error {
		found := resp.Topics[0].Partitions[0]
		return errors.Join(kerr.ErrorForCode(found.ErrorCode), load.WantCount("as the offset", int(found.Offset), batches*recordsInBatch))
	}))
}

const smallPartitions = 500

// wideFetch fetches one small record from each of many partitions.
func wideFetch(r *run) error {
	t, err := r.create(smallPartitions, on(1))
	if err != nil {
		return err
	}
	return r.countCalls(load.NewQuery(fetchRequest(t), func(resp *kmsg.FetchResponse) error {
		withRecords := 0
		for _, p := range resp.Topics[0].Partitions {
			if len(p.RecordBatches) > 0 {
				withRecords++
			}
		}
		return load.WantCount("partitions with records", withRecords, smallPartitions)
	}))
}
