package broker

import (
	"context"

	"gregor/internal/auth/acl"
	"gregor/internal/broker/authorize"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/share"
	"gregor/internal/coordinator/share/flight"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// shareCall is the state of one ShareFetch or ShareAcknowledge request: its share session and its
// acknowledgements.
type shareCall struct {
	b        *Broker
	c        caller
	session  *share.Session
	renews   bool
	receipts []shareReceipt
	named    map[ident.TopicIDPartition]int // maps each partition to its index in receipts
	leaders  leaders
}

type shareReceipt struct {
	ident.TopicIDPartition
	share.Receipt
	acks []flight.Ack
}

// beginShareCall validates a request and advances its share session to the given epoch. It must run
// on the connection's goroutine, so that requests reach the session in order.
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
func (s *shareCall) check(tp ident.TopicIDPartition) error {
	switch t := s.b.image().TopicByID(tp.TopicID); {
	case t == nil:
		return kerr.UnknownTopicID
	case !s.c.May(toRead, topics, t.Name):
		return kerr.TopicAuthorizationFailed
	}
	return nil
}

// collect saves the acknowledgements for a partition. If a request names the partition several
// times, it merges them. Session.Acknowledge scans all records in flight, so it should run only
// once per partition.
func (s *shareCall) collect(tp ident.TopicIDPartition, acks []flight.Ack) {
	if i, ok := s.named[tp]; ok {
		s.receipts[i].acks = append(s.receipts[i].acks, acks...)
		return
	}
	if s.named == nil {
		s.named = map[ident.TopicIDPartition]int{}
	}
	s.named[tp] = len(s.receipts)
	s.receipts = append(s.receipts, shareReceipt{TopicIDPartition: tp, acks: acks})
}

// acknowledge passes the collected acknowledgements to the session.
func (s *shareCall) acknowledge() {
	highest := flight.Reject
	if s.renews {
		highest = flight.Renew
	}
	for i := range s.receipts {
		r := &s.receipts[i]
		r.Err = s.check(r.TopicIDPartition)
		switch {
		case r.Err != nil || len(r.acks) == 0:
		case !flight.Valid(r.acks, highest):
			r.Err = kerr.InvalidRequest
		default:
			r.Receipt = s.session.Acknowledge(r.TopicIDPartition, r.acks)
		}
		r.acks = nil // free the memory before a long poll
	}
}

// confirm waits until the acknowledgements are stored, and saves each partition's error in
// s.receipts.
func (s *shareCall) confirm(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	for i := range s.receipts {
		s.receipts[i].Err = s.receipts[i].Wait(ctx)
	}
}

// leaderAfter returns the partition's current leader and epoch if code is NOT_LEADER_OR_FOLLOWER or
// FENCED_LEADER_EPOCH. Otherwise it returns zeros.
func (s *shareCall) leaderAfter(code int16, tp ident.TopicIDPartition) (id, epoch int32) {
	if code != kerr.NotLeaderForPartition.Code && code != kerr.FencedLeaderEpoch.Code {
		return 0, 0
	}
	return s.leaders.of("", tp.TopicID, tp.Partition)
}

// access returns a comparable value that changes whenever the consumer's permissions may have
// changed.
func (s *shareCall) access() any {
	if s.c.Authorizer == nil {
		return nil
	}
	return struct {
		acls   *acl.Index
		client acl.Client
	}{s.c.Authorizer.Index(), s.c.Client}
}
