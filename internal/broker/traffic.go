package broker

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// countRefused counts a refused batch. Unlike in Kafka, every error is a failure.
func (p *produceState) countRefused(t *kmsg.ProduceRequestTopic, in *kmsg.ProduceRequestTopicPartition) {
	if part, err := p.b.partition(p.Version >= 13, t.Topic, t.TopicID, in.Partition); err == nil {
		part.Traffic().Produces.Add(1)
		part.Traffic().FailedProduces.Add(1)
	}
}

// Server returns the network server, so that the caller can read its metrics.
func (n *node) Server() *server.Server { return n.server }
