package membership

import (
	"errors"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/network/peer"
)

// A node does not start beside a node of gregor 0.1.0 to 0.3.0. Only an answer of that node counts.
// Its registration does not, because that stays in the metadata when all nodes are stopped for an
// upgrade. The controllers are asked before this node writes anything. The brokers are known from
// the metadata, and are asked before this node touches a partition.

// outdatedNode returns a finding if a node has turned out to run a release before 0.4.0.
//
// Outdated controllers count only if they are most of the others. Otherwise one voter that was
// started with its old program by mistake would keep every other node from restarting. This node
// exchanges no metadata with such a voter.
func outdatedNode(s *situation) *Finding {
	outdated := s.outdatedAmong(slices.Concat(s.formerVoters(), s.unknownBrokers()))
	if controllers := s.outdatedAmong(s.controllers()); 2*len(controllers) > len(s.controllers()) {
		outdated = append(outdated, controllers...)
	}
	if len(outdated) == 0 {
		return nil
	}
	return because("%v", s.Answers[outdated[0].Addr].Err)
}

// outdatedAmong returns those of the peers that run a release before 0.4.0.
func (s *situation) outdatedAmong(peers []Peer) []Peer {
	return slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool { return !errors.Is(s.Answers[p.Addr].Err, peer.ErrOutdated) })
}

// noControllerAsked delays the start until the first controller has answered, so that the first
// node of a rolling upgrade is refused before it opens its metadata log. It does not wait for all
// of them, because one silent controller would then slow down every restart.
func noControllerAsked(s *situation) *Finding {
	controllers := s.controllers()
	hasAnswered := func(p Peer) bool {
		_, ok := s.heard(p.Addr)
		return ok
	}
	if s.Joined != "" || s.allTried(controllers) || slices.ContainsFunc(controllers, hasAnswered) {
		return nil
	}
	return because("waiting for the first answer of a controller; asked %s", s.statusOf(controllers))
}

// unknownBrokers returns the other unfenced brokers whose registration is not one of gregor 0.4.0
// or later. Each has ended, or runs Apache Kafka or an outdated release.
func (s *situation) unknownBrokers() (brokers []Peer) {
	if s.Metadata == nil || !s.Settings.Roles.Broker || s.Imported {
		return nil
	}
	for b := range s.Metadata.Brokers() {
		e, ok := b.Endpoint(s.Settings.BrokerListener)
		if ok && b.ID != s.nodeID && !b.Fenced && !metadata.HasTrash(b.Features) {
			brokers = append(brokers, Peer{ID: b.ID, Addr: e.Addr(), Broker: true})
		}
	}
	return brokers
}

func unknownBrokersNotAsked(s *situation) *Finding {
	if brokers := s.unknownBrokers(); !s.allTried(brokers) {
		return because("waiting to see which program the other brokers run; asked %s", s.statusOf(brokers))
	}
	return nil
}
