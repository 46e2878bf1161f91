package monitoring

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/tagged"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// leavingTag is an empty tagged field of DescribeCluster. In a request it asks whether the
	// broker may be about to stop, and in the response it says yes. Apache Kafka ignores it, and so
	// counts as staying.
	leavingTag = 26560
	// intentLifetime frees the other nodes if no stop follows a claim. SIGTERM normally does at
	// once.
	intentLifetime = 10 * time.Minute
	// pingTimeout is how long the other brokers get to show that they stay.
	pingTimeout = 3 * time.Second
)

// stopIntent lets nodes that cannot be spared together stop only one after the other.
//
// A node raises its intent, then asks the other brokers, and counts only on those that answer
// without an intent. If that is enough, the stop is granted, and the intent stays raised.
//
// Safety: take the voters, or the replicas of a partition, that hold a grant. The last one to raise
// its intent asked when all the others had raised theirs, so each of them said so, or did not
// answer. That node has therefore found that all of them can be spared together. No delay of a
// message or a process changes this, provided that a shutdown begins within intentLifetime.
//
// Progress: a node that must wait lowers its intent, and raises it again only when a first look
// finds no cost. So waiting nodes hold nobody back. Two that raise theirs at the same instant may
// both be refused, and their callers try again after a random pause.
type stopIntent struct {
	raisedUntil atomic.Pointer[time.Time]

	mu           sync.Mutex // one claim at a time
	grantedUntil *time.Time
}

// claim returns the result of stopCost, and grants the stop if there is neither a cost nor an
// error. The intent also stays raised after an error, because a node that cannot tell is soon
// stopped anyway.
func (s *stopIntent) claim(stopCost func() (string, error)) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	cost, err := stopCost()
	if cost == "" {
		s.raisedUntil.Store(new(time.Now().Add(intentLifetime)))
		cost, err = stopCost()
	}
	switch {
	case cost != "":
		s.raisedUntil.Store(s.grantedUntil) // An earlier caller may still act on its grant.
	case err == nil:
		s.grantedUntil = s.raisedUntil.Load()
	}
	return cost, err
}

func (s *stopIntent) isRaised() bool {
	until := s.raisedUntil.Load()
	return until != nil && time.Now().Before(*until)
}

// claimStop is like stopCost, but the other nodes no longer count on this one if there is no cost.
func (h *Listener) claimStop(ctx context.Context) (string, error) {
	if !h.o.Live.Load().Roles().Broker {
		return "", errors.New("only a broker can claim its stop; use GET, and stop the controllers one by one")
	}
	return h.intent.claim(func() (string, error) { return h.stopCost(ctx) })
}

// TellLeaving answers the question of askPeers. The question changes nothing on this node.
func (h *Listener) TellLeaving(question, answer *kmsg.Tags) {
	if tagged.Has(question, leavingTag) && (h.isOutOfService() || h.intent.isRaised()) {
		answer.Set(leavingTag, nil)
	}
}

// peerAnswers is what the other brokers say now.
type peerAnswers struct {
	staying, leaving, silent []int32
	metadataOffset           int64 // the highest of the staying brokers
}

// askPeers asks all other brokers whether they stay. The ISR does not even tell who runs, because a
// broker whose machine has failed is there until its session ends.
func (h *Listener) askPeers(ctx context.Context) (peers peerAnswers) {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	var mu sync.Mutex
	var pings sync.WaitGroup
	for b := range h.parts.Controller.Committed().Brokers() {
		if b.ID == h.parts.NodeID {
			continue
		}
		pings.Go(func() {
			req := kmsg.NewPtrDescribeClusterRequest()
			req.UnknownTags.Set(leavingTag, nil)
			wire.SetMetadataOffset(&req.UnknownTags, 0)
			resp, err := req.RequestWith(ctx, h.links.To(b.ID))
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil || resp.ErrorCode != 0:
				peers.silent = append(peers.silent, b.ID)
			case tagged.Has(&resp.UnknownTags, leavingTag):
				peers.leaving = append(peers.leaving, b.ID)
			default:
				peers.staying = append(peers.staying, b.ID)
				peers.metadataOffset = max(peers.metadataOffset, wire.MetadataOffset(&resp.UnknownTags))
			}
		})
	}
	pings.Wait()
	return peers
}
