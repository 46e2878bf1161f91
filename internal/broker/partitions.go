package broker

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/replica"
)

// partition returns the local replica to which a producer writes, by topic id or name. It returns
// ErrNotLeader while this broker is fenced.
func (b *Broker) partition(byID bool, topic string, id [16]byte, partition int32) (*replica.Partition, error) {
	if b.fencing.fenced.Load() {
		return nil, replica.ErrNotLeader
	}
	if byID {
		return b.replicas.PartitionByID(metadata.UUID(id), partition)
	}
	return b.replicas.Partition(topic, partition)
}

// nodeAddress is a broker's advertised address for the client's listener.
type nodeAddress struct {
	id   int32
	host string
	port int32
	rack *string
}

// leaders collects the current leaders for a response (KIP-951), so that the client does not have
// to refresh its metadata.
type leaders struct {
	b        *Broker
	listener string
	nodes    []nodeAddress
}

// of returns a partition's leader and leader epoch, and adds the leader's address to l.nodes. It
// returns -1, -1 if the partition is unknown.
func (l *leaders) of(topic string, id [16]byte, partition int32) (leader, epoch int32) {
	image := l.b.image()
	var p *metadata.Partition
	if topic != "" {
		p = image.Partition(topic, partition)
	} else if t := image.TopicByID(metadata.UUID(id)); t != nil && partition >= 0 && int(partition) < len(t.Partitions) {
		p = t.Partitions[partition]
	}
	if p == nil {
		return -1, -1
	}
	l.add(image.Broker(p.Leader))
	return p.Leader, p.LeaderEpoch
}

func (l *leaders) add(b *metadata.Broker) {
	if b == nil || b.Fenced {
		return
	}
	for _, n := range l.nodes {
		if n.id == b.ID {
			return
		}
	}
	if e, ok := b.Endpoint(l.listener); ok {
		l.nodes = append(l.nodes, nodeAddress{b.ID, e.Host, int32(e.Port), b.Rack})
	}
}

// topicName returns name, or if byID is set, the name of the topic with the given id. It returns ""
// for an unknown id.
func (n *node) topicName(byID bool, name string, id [16]byte) string {
	if !byID {
		return name
	}
	if t := n.image().TopicByID(metadata.UUID(id)); t != nil {
		return t.Name
	}
	return ""
}
