package broker

import (
	"context"

	"gregor/internal/broker/response"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ApacheVoters answers the Raft requests of controllers that still run Apache Kafka during a
// migration.
type ApacheVoters interface {
	// RunsApache reports whether a node is a voter that runs Apache Kafka.
	RunsApache(id int32) bool
	// AnswerApache handles a request from an Apache Kafka voter, and blocks until the response is
	// ready. It may retain req.
	AnswerApache(ctx context.Context, req kmsg.Request) kmsg.Response
}

// serveApacheVoter serves Vote (versions 0-2), BeginQuorumEpoch and EndQuorumEpoch (versions 0-1)
// on controller listeners. Only Apache Kafka's voters send these requests. See KIP-595, KIP-853
// (directory ids) and KIP-996 (pre-vote).
func (l *ControllerListener) serveApacheVoter(ctx context.Context, r *server.Request) {
	l.answerApacheVoter(ctx, r, r.Park())
}

func (l *ControllerListener) answerApacheVoter(ctx context.Context, r *server.Request, req kmsg.Request) {
	listener := r.Conn.Listener()
	answer := func() {
		resp := l.quorum.AnswerApache(ctx, req)
		// Always add the leader's address: a voter with a new, empty disk cannot find it in its own
		// log.
		if fetched, ok := resp.(*kmsg.FetchResponse); ok && len(fetched.Topics) > 0 {
			l.addLeaderEndpoint(fetched, fetched.Topics[0].Partitions[0].CurrentLeader.LeaderID, listener)
		}
		r.Reply(resp)
	}
	if !l.server.Start(answer) {
		r.Reply(response.WithCode(req.ResponseKind(), kerr.BrokerNotAvailable))
	}
}
