package node

import (
	"context"
	"time"

	"gregor/internal/broker"
	"gregor/internal/controller"
	"gregor/internal/controller/forward"
	"gregor/internal/node/settings"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"
	"gregor/internal/storage/replica"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// newReplicas creates the manager of this broker's partitions.
func (n *Node) newReplicas() {
	n.broker.replicas = replica.NewManager(replica.Options{
		NodeID:        n.NodeID(),
		Dirs:          n.storage.dirs,
		TopicConfig:   n.dynamicConfig.TopicConfig,
		SharedCleanup: controller.SharedCleanup,
		Logger:        n.logs.Part("replica"),
		DiskTimeout:   n.diskTimeout(),
		SeveralDisks:  len(n.live.Load().LogDirs()) > 1,
		OnLeader: func(topic string, partition, epoch int32, p *replica.Partition) {
			switch topic {
			case ident.OffsetsTopic:
				n.broker.groups.Elected(partition, epoch, broker.CoordinatorLog(p))
			case ident.ShareStateTopic:
				n.broker.shares.elected(partition, epoch, p)
			case ident.TransactionsTopic:
				n.broker.transactions.Elected(partition, epoch, broker.CoordinatorLog(p))
			default:
				n.broker.mirrors.Elected(p, epoch)
			}
		},
		OnResign: func(topic string, partition, epoch int32) {
			switch topic {
			case ident.OffsetsTopic:
				n.broker.groups.Resigned(partition, epoch)
			case ident.ShareStateTopic:
				n.broker.shares.coordinator.Resigned(partition, epoch)
			case ident.TransactionsTopic:
				n.broker.transactions.Resigned(partition, epoch)
			default:
				n.broker.mirrors.Resigned(topic, partition, epoch)
			}
		},
		// The group and share coordinators keep their state across leader epochs. The transaction
		// coordinator reloads in each epoch, as in Kafka, because its markers carry the epoch, and
		// a marker with an old epoch may be fenced.
		SpansEpochs: func(topic string) bool { return topic == ident.OffsetsTopic || topic == ident.ShareStateTopic },
		Alter:       n.alterPartition,
		AssignDirs:  n.assignReplicasToDirs,
		ReportLogs:  n.reportLogs,
		Nearest:     settings.Nearest(n.live.Load(), n.log),
		Rates:       func() replica.Rates { return settings.ReplicationRates(n.live.Load()) },
		BrokerEpoch: n.broker.registration.Epoch,
		Connect:     n.connectBroker,
		LagTime:     func() time.Duration { return n.live.Load().Millis("replica.lag.time.max.ms") },
		Fetching:    settings.Fetching(n.live),
		Tier:        n.tiering.forReplicas(),
		OnTiered:    n.tiering.wake,

		OnTieredDeletion: n.tiering.saveSoon,

		Verify:       n.broker.transactions.Verify,
		SettleDoubts: n.broker.transactions.SettleDoubts,
		Verified:     func() bool { return n.live.Load().Bool("transaction.partition.verification.enable") },
	})
}

// connectBroker opens a follower's connection to another broker.
func (n *Node) connectBroker(ctx context.Context, id int32) (fetcher.Conn, error) {
	c, err := n.brokerDialer().Connect(ctx, id, "fetcher", n.live.Load().Millis("replica.socket.timeout.ms"), n.logs.Part("replica"))
	if err != nil {
		return nil, err
	}
	return fetcher.NewPeerConn(c), nil
}

// alterPartition asks the active controller to change ISRs.
func (n *Node) alterPartition(ctx context.Context, req *kmsg.AlterPartitionRequest, done func(*kmsg.AlterPartitionResponse, error)) {
	forward.Send(ctx, n.plane.Forwarder(), req, done)
}

// reportLogs tells the active controller the state of this broker's replicas of leaderless
// partitions.
func (n *Node) reportLogs(ctx context.Context, req *logreport.Request, done func(*logreport.Response, error)) {
	forward.Send(ctx, n.plane.Forwarder(), req, done)
}

// tellTrash sends the active controller a report about deleted topics that are in the trash.
func (n *Node) tellTrash(news logreport.TrashNews, done func(error)) {
	req := &logreport.Request{BrokerID: n.NodeID(), BrokerEpoch: n.broker.registration.Epoch(), Trash: news}
	n.reportLogs(context.Background(), req, func(resp *logreport.Response, err error) {
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		done(err)
	})
}

// assignReplicasToDirs tells the active controller which log directories hold this broker's
// replicas.
func (n *Node) assignReplicasToDirs(
	ctx context.Context, req *kmsg.AssignReplicasToDirsRequest, done func(*kmsg.AssignReplicasToDirsResponse, error),
) {
	forward.Send(ctx, n.plane.Forwarder(), req, done)
}
