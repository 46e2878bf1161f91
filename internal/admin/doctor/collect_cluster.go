package doctor

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// checksOfTopics are the checks that need to see every topic.
func checksOfTopics() []string {
	return []string{checkOffline, checkReplicas, checkMinISR, checkGroups, checkTransactions, checkSettings}
}

func (c *collector) readMetadata(resp *kmsg.MetadataResponse) {
	f := &c.facts
	f.ClusterID = clusterIDOf(resp)
	for _, b := range resp.Brokers {
		c.addBroker(b.NodeID, b.Host, b.Port, b.Rack)
	}
	if len(resp.Brokers) == 0 {
		c.recordGap("", errors.New("the metadata lists no broker"), checkListeners, checkHealth,
			checkProblems, checkDisks, checkGroups, checkTransactions, checkSettings, checkClocks, checkFiles)
	}
	for _, t := range resp.Topics {
		if t.Topic == nil || c.recordGap(named("topic", *t.Topic), kerr.ErrorForCode(t.ErrorCode), checksOfTopics()...) {
			continue
		}
		found := &topic{Name: *t.Topic, id: t.TopicID}
		for _, p := range t.Partitions {
			found.Partitions = append(found.Partitions, partition{at(found.Name, p.Partition), p.Leader, p.Replicas, p.ISR})
			if p.Leader < 0 {
				c.recordGap(named("topic", found.Name), errors.New("a partition has no leader"), checkGroups, checkTransactions)
			}
		}
		slices.SortFunc(found.Partitions, func(a, b partition) int { return cmp.Compare(a.Partition, b.Partition) })
		f.Topics = append(f.Topics, found)
	}
	slices.SortFunc(f.Topics, func(a, b *topic) int { return cmp.Compare(a.Name, b.Name) })
}

func clusterIDOf(resp *kmsg.MetadataResponse) string { return *cmp.Or(resp.ClusterID, new("")) }

// areTwoClusters reports whether two responses come from different clusters. The cluster id alone
// does not tell, because containers share a default id. Such clusters still differ in the ids of
// their internal topics, which are never created again.
func areTwoClusters(a, b *kmsg.MetadataResponse) bool {
	internal := map[string][16]byte{}
	for _, t := range slices.Concat(a.Topics, b.Topics) {
		if !t.IsInternal || t.Topic == nil || t.TopicID == [16]byte{} {
			continue
		}
		if id, isKnown := internal[*t.Topic]; isKnown && id != t.TopicID {
			return true
		}
		internal[*t.Topic] = t.TopicID
	}
	return clusterIDOf(a) != clusterIDOf(b)
}

func at(topic string, partition int32) ident.TopicPartition {
	return ident.TopicPartition{Topic: topic, Partition: partition}
}

// addBroker returns the broker with this id, and adds it if it is new.
func (c *collector) addBroker(id int32, host string, port int32, rack *string) *broker {
	f := &c.facts
	i, known := slices.BinarySearchFunc(f.Brokers, id, func(b *broker, id int32) int { return cmp.Compare(b.ID, id) })
	if !known {
		f.Brokers = slices.Insert(f.Brokers, i, &broker{
			ID: id, Host: host, Address: net.JoinHostPort(host, strconv.Itoa(int(port))), Rack: rack,
		})
	}
	return f.Brokers[i]
}

// describeCluster adds the fenced brokers, which Metadata leaves out (KIP-1073).
func (c *collector) describeCluster(ctx context.Context, conn *connection) {
	resp, err := request.DescribeCluster(ctx, conn, request.ClusterOptions{Fenced: true, Operations: true}, request.CodeOnly)
	if c.recordGap("", err, checkFenced) {
		return
	}
	if resp.Version < 2 {
		c.recordGap("", errors.New("the broker is too old to list fenced brokers"), checkFenced)
	}
	for _, b := range resp.Brokers {
		c.addBroker(b.NodeID, b.Host, b.Port, b.Rack).Fenced = b.IsFenced
	}
	// Metadata and ListGroups silently omit the topics and groups that the user may not see.
	if resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationDescribe) == 0 {
		c.recordGap("", errors.New("topics and groups may be hidden from this user. Allow it Describe on the cluster"), checksOfTopics()...)
	}
}

func (c *collector) describeQuorum(ctx context.Context, conn *connection) error {
	if slices.ContainsFunc(c.facts.Brokers, func(b *broker) bool { return b.settings["zookeeper.connect"] != "" }) {
		return errors.New("the metadata is in ZooKeeper. Check its servers separately")
	}
	if conn.failed != nil {
		return conn.failed
	}
	p, err := request.DescribeQuorum(ctx, conn, request.CodeOnly)
	// A timeout also means that there is no active controller, because the broker holds the request
	// while it looks for one.
	if errors.Is(err, errTimeout) || errors.Is(err, kerr.RequestTimedOut) ||
		errors.Is(err, kerr.NotController) || errors.Is(err, kerr.NotLeaderForPartition) {
		c.facts.Quorum = &quorum{Leader: -1}
		c.recordGap("", errors.New("without an active controller the metadata may be stale"),
			checkFenced, checkOffline, checkReplicas, checkMinISR)
		return nil
	}
	if err != nil {
		return err
	}
	q := &quorum{Leader: p.LeaderID}
	for _, v := range p.CurrentVoters {
		q.Voters = append(q.Voters, voter{v.ReplicaID, v.LogEndOffset, v.LastCaughtUpTimestamp})
	}
	c.facts.Quorum = q
	return nil
}
