package broker

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/replica"
)

func countWritten(t *replica.Traffic, batch record.Batch, duplicate bool) {
	t.Produces.Add(1)
	if !duplicate {
		t.RecordsIn.Add(int64(batch.NumRecords()))
		t.BytesIn.Add(int64(len(batch)))
	}
}

func (p *produceState) countRefused(t *kmsg.ProduceRequestTopic, in *kmsg.ProduceRequestTopicPartition) {
	if part, err := p.b.partition(p.Version >= 13, t.Topic, t.TopicID, in.Partition); err == nil {
		part.Traffic().Produces.Add(1)
		part.Traffic().FailedProduces.Add(1)
	}
}

// Server returns the network server, so that the caller can read its metrics.
func (n *node) Server() *server.Server { return n.server }
