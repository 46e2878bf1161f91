package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/controller"
	"gregor/internal/metadata"
)

// readiness returns why this node should get no traffic. After a start that includes replicas that have not caught up, so a rolling
// restart waits for them. A replica that falls behind later does not take the node from its clients.
//
// With restart it also returns why no node of the cluster should be stopped now.
func (n *Node) readiness(restart bool) error {
	if !n.running.Load() {
		return errors.New("the node is starting or stopping")
	}
	image := n.ctrl.Image()
	switch b := image.Broker(n.id.nodeID); {
	case n.Err() != nil:
		return n.Err()
	case n.roles.Broker && (b == nil || b.Fenced):
		return errors.New("the controller has fenced this broker")
	case (restart || !n.roles.Broker) && n.ctrl.Leader() < 0:
		return errors.New("there is no active controller")
	}
	if !n.caughtUp.Load() {
		if err := firstBehind(image, func(p *metadata.Partition, id int32) bool { return id == n.id.nodeID && p.Leader != metadata.NoLeader }); err != nil {
			return err
		}
		n.caughtUp.Store(true)
	}
	if restart {
		return cmp.Or(firstBehind(image, func(*metadata.Partition, int32) bool { return true }), n.silentVoter())
	}
	return nil
}

// firstBehind names a replica that counts and is not in sync. Those that a reassignment adds never count.
func firstBehind(image *metadata.Image, counts func(p *metadata.Partition, broker int32) bool) error {
	for t := range image.Topics() {
		for index, p := range t.Partitions {
			for _, id := range p.Replicas {
				if (!p.InISR(id) || p.Leader == metadata.NoLeader) && !slices.Contains(p.Adding, id) && counts(p, id) {
					return fmt.Errorf("the replica of %s-%d on broker %d is not in sync", t.Name, index, id)
				}
			}
		}
	}
	return nil
}

// silentVoter names a controller that the active one has not seen caught up for a while.
func (n *Node) silentVoter() error {
	const patience = 3 * time.Second
	if n.alone || n.zoo != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	answered := make(chan kmsg.Response, 1)
	req := &kmsg.DescribeQuorumRequest{Version: 1, Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}}
	from := controller.Caller{Principal: "User:ANONYMOUS", ClientID: "broker", ClientHost: "/127.0.0.1", Broker: n.authorizer != nil}
	n.fwd.Do(ctx, from, req, func(resp kmsg.Response) { answered <- resp })
	resp, ok := (<-answered).(*kmsg.DescribeQuorumResponse)
	if !ok || len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 || len(resp.Topics[0].Partitions[0].CurrentVoters) == 0 {
		return errors.New("the active controller does not answer")
	}
	voters, newest := resp.Topics[0].Partitions[0].CurrentVoters, int64(0)
	for _, v := range voters {
		newest = max(newest, v.LastCaughtUpTimestamp)
	}
	for _, v := range voters {
		if newest-v.LastCaughtUpTimestamp > patience.Milliseconds() {
			return fmt.Errorf("controller %d is behind", v.ReplicaID)
		}
	}
	return nil
}
