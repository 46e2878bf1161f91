package client

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/wire"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	changeTimeout = 5 * time.Second // for a broker that answers, but is behind
	offsetTimeout = time.Second     // for a broker that does not answer
)

// changes lets a tool wait until all brokers know what it has changed. The next command of a script starts within milliseconds, and
// may ask any broker. With Kafka's tools the start of the JVM is that wait.
type changes struct {
	through atomic.Pointer[int32] // the broker that answered the last change; nil: there was none
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (c *changes) OnBrokerRead(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	switch kmsg.Key(key) {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.ElectLeaders, kmsg.AlterPartitionAssignments,
		kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs, kmsg.AlterClientQuotas, kmsg.UpdateFeatures, kmsg.UnregisterBroker,
		kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials,
		kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken:
		if err == nil {
			c.through.Store(&broker.NodeID)
		}
	}
}

// await returns when every broker has the changes. It leaves out those that do not tell, such as Apache Kafka's. It reports nothing,
// because the changes are made in any case.
func (c *changes) await(ctx context.Context, client *kgo.Client) {
	through := c.through.Load()
	if through == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	want, brokers := metadataOffset(ctx, client.Broker(int(*through)))
	if want < 0 || len(brokers) < 2 {
		return
	}
	var all sync.WaitGroup
	for _, b := range brokers {
		all.Go(func() {
			for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
				if has, _ := metadataOffset(ctx, client.Broker(int(b.NodeID))); has < 0 || has >= want {
					return
				}
				time.Sleep(pause)
			}
		})
	}
	all.Wait()
}

// metadataOffset returns how far a broker has applied the metadata log, or -1, and the brokers that are up.
func metadataOffset(ctx context.Context, broker *kgo.Broker) (int64, []kmsg.DescribeClusterResponseBroker) {
	ctx, cancel := context.WithTimeout(ctx, offsetTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeClusterRequest()
	wire.SetMetadataOffset(&req.UnknownTags, 0) // asks for the broker's
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return -1, nil
	}
	return wire.MetadataOffset(&resp.UnknownTags), resp.Brokers
}

// warnings passes a client's warnings on until the tool has done its work.
type warnings struct {
	to    io.Writer
	ended atomic.Bool
}

func (w *warnings) Write(b []byte) (int, error) {
	if w.ended.Load() {
		return len(b), nil
	}
	return w.to.Write(b)
}
