package broker

import (
	"context"

	"gregor/internal/broker/protocol"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ApacheVoters is the metadata log for the voters that run Apache Kafka, during a migration.
type ApacheVoters interface {
	// RunsApache reports whether a node is such a voter.
	RunsApache(id int32) bool
	// AnswerApache waits for the answer to one of their requests. It may keep the request.
	AnswerApache(ctx context.Context, req kmsg.Request) kmsg.Response
}

// Vote: versions 0-2, BeginQuorumEpoch and EndQuorumEpoch: versions 0-1, on controller listeners (KIP-595, KIP-853 directory ids,
// KIP-996 pre-vote). Only Apache Kafka's voters send them.
func (l *ControllerListener) serveApacheVoter(ctx context.Context, r *server.Request) {
	l.answerApacheVoter(ctx, r, r.Park())
}

func (l *ControllerListener) answerApacheVoter(ctx context.Context, r *server.Request, req kmsg.Request) {
	listener := r.Conn.Listener()
	answer := func() {
		resp := l.quorum.AnswerApache(ctx, req)
		if fetched, ok := resp.(*kmsg.FetchResponse); ok && len(fetched.Topics) > 0 { // the voter may have a new, empty disk
			l.addLeaderEndpoint(fetched, fetched.Topics[0].Partitions[0].CurrentLeader.LeaderID, listener)
		}
		r.Reply(resp)
	}
	if !l.server.Start(answer) {
		r.Reply(protocol.WithCode(req.ResponseKind(), kerr.BrokerNotAvailable))
	}
}
