package broker

import "github.com/twmb/franz-go/pkg/kmsg"

// AnswerLag answers a ListOffsets request with questions about the lag. It blocks for a short time.
func (b *Broker) AnswerLag(req *kmsg.ListOffsetsRequest) kmsg.Response {
	return b.backlog.Answer(b.server.Context(), req)
}

// SampleArrivals begins to note when records arrive, until the broker is closed. Call it once, when
// the replicas have their logs.
func (b *Broker) SampleArrivals() {
	b.server.Start(func() { b.backlog.Sample(b.server.Context(), b.nodeID, b.image) })
}
