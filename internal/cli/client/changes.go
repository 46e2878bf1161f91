package client

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// changeTracker lets a tool wait until its metadata changes have reached all brokers. The next
// command of a script starts within milliseconds, and may query any broker. Kafka's tools need no
// such wait, because the JVM starts slowly.
type changeTracker struct {
	// through is the id of the broker that answered the last modifying request, or nil if the tool
	// has changed nothing.
	through atomic.Pointer[int32]
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (c *changeTracker) OnBrokerRead(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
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

// await waits until every broker has applied the tool's changes, within the limits of
// [request.AwaitMetadata].
func (c *changeTracker) await(ctx context.Context, client *kgo.Client) {
	through := c.through.Load()
	if through == nil {
		return
	}
	want, brokers := request.MetadataOffset(ctx, client.Broker(int(*through)))
	if want < 0 || len(brokers) < 2 {
		return
	}
	var all []kmsg.Requestor
	for _, b := range brokers {
		all = append(all, client.Broker(int(b.NodeID)))
	}
	request.AwaitMetadata(ctx, want, all)
}

// warnings is a writer that forwards a client's warnings, and discards them once the tool has
// finished.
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
