package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/authorize"
	"gregor/internal/coordinator/group"
	"gregor/internal/server"
	"gregor/internal/share"
	"gregor/internal/share/flight"
)

// shareCall is what ShareFetch and ShareAcknowledge have in common: a step of a session, with acknowledgements.
type shareCall struct {
	b        *Broker
	c        caller
	session  *share.Session
	renews   bool
	receipts []shareReceipt
	leaders  leaders
}

type shareReceipt struct {
	share.TopicPartition
	share.Receipt
}

// beginShareCall takes the step. It runs on the connection's goroutine, so that requests reach the session in their order.
func (b *Broker) beginShareCall(r *server.Request, member *string, epoch int32, renews bool) (*shareCall, *kerr.Error) {
	switch {
	case !b.groups.Enabled(group.Share):
		return nil, kerr.UnsupportedVersion
	case authorize.GroupOf(r.Body) == "" || member == nil || *member == "" || len(*member) > group.MaxShareMemberID:
		return nil, kerr.InvalidRequest
	}
	s, err := b.shares.Session(r.Conn.Context(), authorize.GroupOf(r.Body), *member, epoch)
	return &shareCall{b: b, c: b.caller(r), session: s, renews: renews, leaders: leaders{b: b, listener: r.Conn.Listener()}}, err
}

// check returns an error for a partition that the client cannot or may not read.
func (s *shareCall) check(tp share.TopicPartition) error {
	switch t := s.b.image().TopicByID(tp.TopicID); {
	case t == nil:
		return kerr.UnknownTopicID
	case !s.c.May(toRead, topics, t.Name):
		return kerr.TopicAuthorizationFailed
	}
	return nil
}

func (s *shareCall) acknowledge(tp share.TopicPartition, acks []flight.Ack) {
	highest := flight.Reject
	if s.renews {
		highest = flight.Renew
	}
	receipt := share.Receipt{Err: s.check(tp)}
	switch {
	case receipt.Err != nil || len(acks) == 0:
	case !flight.Valid(acks, highest):
		receipt.Err = kerr.InvalidRequest
	default:
		receipt = s.session.Acknowledge(tp, acks)
	}
	s.receipts = append(s.receipts, shareReceipt{tp, receipt})
}

// confirm waits until the acknowledgements are stored, and leaves the outcome in the receipts.
func (s *shareCall) confirm(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	for i := range s.receipts {
		s.receipts[i].Err = s.receipts[i].Wait(ctx)
	}
}

// leaderAfter returns the current leader if an error sends the client there.
func (s *shareCall) leaderAfter(code int16, tp share.TopicPartition) (id, epoch int32) {
	if code != kerr.NotLeaderForPartition.Code && code != kerr.FencedLeaderEpoch.Code {
		return 0, 0
	}
	return s.leaders.of("", tp.TopicID, tp.Partition)
}
