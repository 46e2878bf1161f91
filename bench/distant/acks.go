package distant

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
)

const (
	// manyClients send a request about every clientPause, so that most requests arrive while an
	// earlier one is on its way to the followers.
	manyClients = 50
	clientPause = 60 * time.Millisecond
)

func (r *run) measureClients(create func(i int) (client, error)) error {
	clients, err := newClients(manyClients, create)
	if err != nil {
		return err
	}
	return r.WarmRounds(func() (harness.Figures, error) { return r.oneRound(clients, clientPause) })
}

func acks(r *run) error {
	t, err := r.create(r.Size(300, 30), on(1, 2, 3))
	if err != nil {
		return err
	}
	return r.measureClients(func(int) (client, error) { return r.writer(t) })
}

func flushedAcks(r *run) error {
	t, err := r.create(30, on(1, 2, 3), "flush.messages", "1")
	if err != nil {
		return err
	}
	if err := r.slowSyncs(); err != nil {
		return err
	}
	return r.measureClients(func(int) (client, error) { return r.writer(t) })
}

func commits(r *run) error {
	t, err := r.create(1, on(1, 2, 3))
	if err != nil {
		return err
	}
	return r.measureClients(func(i int) (client, error) { return r.committer(t, i) })
}

// committer returns a client that commits an offset for a group of its own.
func (r *run) committer(t topic, number int) (client, error) {
	group := fmt.Sprint(t.name, "-group-", number)
	c, err := r.coordinator(ofGroup, group)
	if err != nil {
		return nil, err
	}
	offsets := []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}
	req := &kmsg.OffsetCommitRequest{
		Version: 8, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: t.name, Partitions: offsets}},
	}
	commit := func() error {
		offsets[0].Offset++
		return c.Ask(load.NewQuery(req, func(resp *kmsg.OffsetCommitResponse) error {
			return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}))
	}
	return commit, load.Await(r.ctx, commit) // the coordinator may still be loading
}

// followerReads measures the time from a producer's request to the consumer of a follower, on a
// link that carries nothing else.
func followerReads(r *run) error {
	const follower, recordsInARound = 2, 7
	t, err := r.createEmpty(1, on(1, 2, 3))
	if err != nil {
		return err
	}
	write, err := r.writer(t)
	if err != nil {
		return err
	}
	arrivals := make(chan time.Time, 1)
	var errConsumer error
	go func() {
		errConsumer = r.follow(t, follower, arrivals)
		close(arrivals)
	}()
	return r.WarmRounds(func() (harness.Figures, error) {
		var took times
		for range recordsInARound {
			time.Sleep(around(100 * time.Millisecond))
			began := time.Now()
			if err := write(); err != nil {
				return nil, err
			}
			arrived, ok := <-arrivals
			if !ok {
				return nil, errConsumer
			}
			took = append(took, arrived.Sub(began))
		}
		return r.inRoundTrips(took), nil
	})
}

// follow reads single records from a broker in the consumer's own rack, and reports when each
// arrives. It runs until the case ends.
func (r *run) follow(t topic, broker int32, arrivals chan<- time.Time) error {
	c, err := r.open(r.addr(broker))
	req := fetchRequest(t)
	req.Rack = rack(broker)
	fetch := load.NewQuery(req, func(resp *kmsg.FetchResponse) error {
		answer := resp.Topics[0].Partitions[0]
		if len(answer.RecordBatches) > 0 {
			arrivals <- time.Now()
			req.Topics[0].Partitions[0].FetchOffset++
		}
		return kerr.ErrorForCode(answer.ErrorCode)
	})
	for err == nil {
		if err = c.Ask(fetch); kerr.IsRetriable(err) { // the follower may not have its log yet
			err = load.Sleep(r.ctx, retryBackoff)
		}
	}
	return err
}

// fetchRequest reads all partitions of a topic from offset 0, with the Java consumer's defaults.
func fetchRequest(t topic) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 12, 500, 1, 50<<20
	req.Topics = []kmsg.FetchRequestTopic{{Topic: t.name}}
	for _, p := range t.partitions {
		wanted := kmsg.NewFetchRequestTopicPartition()
		wanted.Partition, wanted.PartitionMaxBytes = p.Index, 1<<20
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, wanted)
	}
	return req
}
