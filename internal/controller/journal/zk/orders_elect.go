package zk

import (
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// electOrders executes the requests for a preferred leader election that tools write to the znode
// at electPath.
type electOrders struct {
	*orders
	done int64 // the zxid of the last executed request
}

func (o *electOrders) watch() (<-chan gozk.Event, error) { return o.watchList(electPath) }

func (o *electOrders) carryOut() error {
	n, list, err := o.readList(electPath)
	if err != nil || n.stat == nil {
		return err
	}
	if list != nil && n.stat.Mzxid != o.done {
		for partitions := range slices.Chunk(list.Partitions, maxPerRequest) {
			if err := o.elect(partitions); err != nil {
				return err
			}
		}
		o.done = n.stat.Mzxid
	}
	return o.finishList(electPath, n) // like Kafka, delete even a malformed request
}

func (o *electOrders) elect(partitions []ordered) error {
	var ids []ident.TopicPartition
	for _, p := range partitions {
		ids = append(ids, ident.TopicPartition{Topic: p.Topic, Partition: p.Partition})
	}
	const timeoutMs = 60_000
	req := request.NewElectLeaders(request.PreferredElection, ids, timeoutMs)
	req.Version = 2
	o.m.log.Info("electing preferred leaders as requested in ZooKeeper", "znode", electPath, "partitions", len(partitions))
	answer, err := o.ask(req)
	if err != nil {
		return err
	}
	resp := answer.(*kmsg.ElectLeadersResponse)
	if resp.ErrorCode != 0 {
		return fmt.Errorf("cannot elect leaders: %w", kerr.ErrorForCode(resp.ErrorCode))
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 && p.ErrorCode != kerr.ElectionNotNeeded.Code {
				o.m.log.Warn("the preferred replica could not become leader",
					"topic", t.Topic, "partition", p.Partition, "error", answerText(p.ErrorCode, p.ErrorMessage))
			}
		}
	}
	return nil
}
