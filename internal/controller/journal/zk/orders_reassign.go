package zk

import (
	"encoding/json"
	"fmt"
	"slices"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// reassignOrders starts the reassignments that tools write to /admin/reassign_partitions. It
// removes finished and refused ones from that znode, because tools assume that every partition
// listed there is still being reassigned.
type reassignOrders struct {
	*orders
	// started lists the reassignments that were passed to the controller, and are still listed in
	// /admin/reassign_partitions.
	started []ordered
}

// key identifies a reassignment by its partition and its target replicas.
func (p ordered) key() string { return fmt.Sprintf("%s-%d %v", p.Topic, p.Partition, p.Replicas) }

func (o *reassignOrders) watch() (<-chan gozk.Event, error) { return o.watchList(reassignPath) }

func (o *reassignOrders) isDue() bool { return len(o.unfinished(o.started)) < len(o.started) }

func (o *reassignOrders) carryOut() error {
	n, list, err := o.readList(reassignPath)
	if err != nil {
		return err
	}
	if list == nil { // like Kafka, leave a malformed request in place
		o.started = nil
		return nil
	}
	for partitions := range slices.Chunk(o.notStarted(list.Partitions), maxPerRequest) {
		if err := o.start(partitions); err != nil {
			return err
		}
		o.started = append(o.started, partitions...)
	}
	left := o.unfinished(list.Partitions)
	if len(left) == 0 {
		err = o.finishList(reassignPath, n)
	} else if len(left) < len(list.Partitions) {
		data, _ := json.Marshal(orderList{1, left}) // numbers and strings always encode
		err = o.m.rewriteRequest(newRequest(o.f, reassignPath, n), data)
	}
	if err == nil {
		// Forget the finished reassignments, so that an identical request in the future is not
		// mistaken for one that has already started.
		o.started = left
	}
	return err
}

func (o *reassignOrders) notStarted(list []ordered) []ordered {
	started := map[string]bool{}
	for _, p := range o.started {
		started[p.key()] = true
	}
	return slices.DeleteFunc(slices.Clone(list), func(p ordered) bool { return started[p.key()] })
}

func (o *reassignOrders) unfinished(list []ordered) []ordered {
	image := o.m.currentImage()
	return slices.DeleteFunc(slices.Clone(list), func(p ordered) bool { return !isReassigning(image, p) })
}

func (o *reassignOrders) start(list []ordered) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	for _, p := range list {
		want := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		want.Partition, want.Replicas = p.Partition, append([]int32{}, p.Replicas...)
		t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
		t.Topic, t.Partitions = p.Topic, append(t.Partitions, want)
		req.Topics = append(req.Topics, t)
	}
	o.m.log.Info("reassigning partitions as requested in ZooKeeper", "znode", reassignPath, "partitions", len(list))
	answer, err := o.ask(req)
	if err != nil {
		return err
	}
	resp := answer.(*kmsg.AlterPartitionAssignmentsResponse)
	if resp.ErrorCode != 0 {
		return fmt.Errorf("cannot reassign partitions: %s", answerText(resp.ErrorCode, resp.ErrorMessage))
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				o.m.log.Warn("cannot reassign a partition as requested in ZooKeeper; the request is dropped",
					"topic", t.Topic, "partition", p.Partition, "error", answerText(p.ErrorCode, p.ErrorMessage))
			}
		}
	}
	return nil
}

// isReassigning reports whether p, an entry of /admin/reassign_partitions, is still in progress. It
// returns false if the reassignment has ended, or if a newer one with other replicas has replaced
// it. The caller must then remove p from the znode, or the next controller would start it again.
func isReassigning(image *metadata.Image, p ordered) bool {
	if image == nil {
		return true // no metadata yet
	}
	t := image.Topic(p.Topic)
	if t == nil || p.Partition < 0 || int(p.Partition) >= len(t.Partitions) {
		return false
	}
	now := t.Partitions[p.Partition]
	target := slices.DeleteFunc(slices.Clone(now.Replicas), func(id int32) bool { return slices.Contains(now.Removing, id) })
	return now.IsReassigning() && slices.Equal(target, p.Replicas)
}
