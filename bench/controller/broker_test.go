package controller

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/controller"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The defaults of a real broker.
const (
	heartbeatInterval = 2 * time.Second
	fetchWaitMs       = 500
)

// broker is a fake broker that only talks to the controller.
type broker struct {
	c    *cluster
	id   int32
	rack string
	dir  metadata.UUID
	link *link

	epoch    int64
	listener net.Listener // the controller connects to it to find out whether the broker has ended
	silence  func()       // ends the heartbeats
	fetched  atomic.Int64 // the offset of the broker's next metadata fetch
}

// start simulates a start of the broker. It registers with a new incarnation id, and begins to send
// heartbeats.
func (b *broker) start() (err error) {
	b.listener, err = net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID, req.ClusterID, req.IncarnationID = b.id, b.c.id, ident.NewUUID()
	req.Rack, req.LogDirs = &b.rack, [][16]byte{b.dir}
	req.Listeners = []kmsg.BrokerRegistrationRequestListener{
		{Name: "PLAINTEXT", Host: "127.0.0.1", Port: uint16(b.listener.Addr().(*net.TCPAddr).Port)},
	}
	for name, r := range controller.SupportedFeatures() {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max,
		})
	}
	for _, name := range metadata.NodeFeatures(nil) {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: name, MaxSupportedVersion: 1})
	}
	resp, err := ask(b.c.t.Context(), b.link, req, func(r *kmsg.BrokerRegistrationResponse) int16 { return r.ErrorCode })
	if err != nil {
		return errors.Join(err, b.listener.Close())
	}
	b.epoch = resp.BrokerEpoch
	b.silence = b.c.inBackground(b.keepBeating)
	b.c.t.Cleanup(b.kill)
	return b.beat()
}

func (b *broker) kill() {
	b.silence()
	_ = b.listener.Close() // it may be closed already
	b.link.close()
}

// keepBeating sends heartbeats until ctx ends. The first one is delayed according to the broker's
// id, so that the brokers' heartbeats are spread evenly over the interval.
func (b *broker) keepBeating(ctx context.Context) error {
	pause := heartbeatInterval * time.Duration(b.id-firstBrokerID) / time.Duration(b.c.brokers)
	for clock.Sleep(ctx, pause) {
		if _, err := b.heartbeat(ctx, false); err != nil {
			return err
		}
		pause = heartbeatInterval
	}
	return nil
}

func (b *broker) beat() error {
	_, err := b.heartbeat(b.c.t.Context(), false)
	return err
}

func (b *broker) heartbeat(ctx context.Context, wantShutdown bool) (*kmsg.BrokerHeartbeatResponse, error) {
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.BrokerID, req.BrokerEpoch, req.WantShutdown = b.id, b.epoch, wantShutdown
	req.CurrentMetadataOffset = max(b.epoch, b.c.observer.Image().Offset())
	began := time.Now()
	resp, err := ask(ctx, b.link, req, func(r *kmsg.BrokerHeartbeatResponse) int16 { return r.ErrorCode })
	b.c.longestHeartbeat.note(time.Since(began))
	return resp, err
}

// expandISRs sends an AlterPartition request that adds all replicas to the ISR of each given
// partition. The broker must be their leader.
func (b *broker) expandISRs(image *metadata.Image, led []partitionOf) error {
	if len(led) == 0 {
		return nil
	}
	req := kmsg.NewPtrAlterPartitionRequest()
	req.BrokerID, req.BrokerEpoch = b.id, b.epoch
	for _, p := range led {
		want := kmsg.AlterPartitionRequestTopicPartition{Partition: p.index, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
		for _, id := range p.Replicas {
			want.NewEpochISR = append(want.NewEpochISR, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{
				BrokerID: id, BrokerEpoch: image.Broker(id).Epoch,
			})
		}
		req.Topics = append(req.Topics, kmsg.AlterPartitionRequestTopic{
			TopicID: p.topic.ID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{want},
		})
	}
	_, err := ask(b.c.t.Context(), b.link, req, func(r *kmsg.AlterPartitionResponse) int16 { return r.ErrorCode })
	return err
}

// fetch reads the next batches of the metadata log, and drops them.
func (b *broker) fetch(ctx context.Context, l *link) error {
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.ReplicaDirectoryID = b.fetched.Load(), b.dir
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaState.ID, req.MaxWaitMillis, req.MaxBytes = b.id, fetchWaitMs, journal.MaxBatchBytes
	req.Topics = []kmsg.FetchRequestTopic{{TopicID: [16]byte{15: 1}, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := ask(ctx, l, req, func(r *kmsg.FetchResponse) int16 {
		if r.ErrorCode != 0 {
			return r.ErrorCode
		}
		return r.Topics[0].Partitions[0].ErrorCode
	})
	if err != nil {
		return err
	}
	answer := &resp.Topics[0].Partitions[0]
	// If the controller offers a snapshot, continue after it without downloading it.
	b.fetched.Store(max(p.FetchOffset, answer.SnapshotID.EndOffset))
	for rest := answer.RecordBatches; len(rest) > 0; {
		var batch record.Batch
		batch, rest, err = record.Next(rest)
		if err != nil {
			return err
		}
		b.fetched.Store(batch.NextOffset())
	}
	return nil
}

// inBackground runs f until stop is called, or the test ends.
func (c *cluster) inBackground(f func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := f(ctx); err != nil && ctx.Err() == nil {
			c.t.Error(err)
		}
	})
	c.t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// inParallel calls f for all brokers at once.
func inParallel(brokers []*broker, f func(*broker) error) error {
	errs := make([]error, len(brokers))
	var running sync.WaitGroup
	for i, b := range brokers {
		running.Go(func() { errs[i] = f(b) })
	}
	running.Wait()
	return errors.Join(errs...)
}
