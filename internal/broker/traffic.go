package broker

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// countRefused counts a refused batch. Kafka does not count the errors that it expects as failures,
// and sends no log start offset with the same errors. A storage error counts here all the same.
func (p *produceState) countRefused(t *kmsg.ProduceRequestTopic, in *kmsg.ProduceRequestTopicPartition, code int16) {
	part, err := p.b.partition(p.Version >= 13, t.Topic, t.TopicID, in.Partition)
	if err != nil {
		return
	}
	part.Traffic().Produces.Add(1)
	if hasLogStartOffset(code) || code == kerr.KafkaStorageError.Code {
		part.Traffic().FailedProduces.Add(1)
	}
}

// Server returns the network server, so that the caller can read its metrics.
func (n *node) Server() *server.Server { return n.server }
