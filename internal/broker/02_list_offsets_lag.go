package broker

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/server"
)

// listLags answers a connection's questions about the lag, one request at a time. Otherwise one
// connection could queue a thousand readers at each disk, ahead of every scrape.
func (b *Broker) listLags(r *server.Request, req *kmsg.ListOffsetsRequest) {
	var resp kmsg.Response
	r.HoldConn(func() { resp = b.AnswerLag(req) })
	r.Reply(resp)
}

// AnswerLag answers a ListOffsets request with questions about the lag. It blocks for a short time.
func (b *Broker) AnswerLag(req *kmsg.ListOffsetsRequest) kmsg.Response {
	return b.backlog.Answer(b.server.Context(), req)
}

// SampleArrivals begins to note when records arrive, until the broker is closed. Call it once, when
// the replicas have their logs.
func (b *Broker) SampleArrivals() {
	b.server.Start(func() { b.backlog.Sample(b.server.Context(), b.nodeID, b.image) })
}
