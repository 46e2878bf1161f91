package clientview

import (
	"slices"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// State is the state of a partition as clients of one listener see it.
type State struct {
	Leader    int32 // -1 if there is no leader, or if the leader lacks the client's listener
	ErrorCode int16 // LEADER_NOT_AVAILABLE or LISTENER_NOT_FOUND if Leader is -1
	Offline   []int32
}

// StateOf returns the leader and offline replicas of p, as clients of the given listener see them.
func StateOf(image *metadata.Image, p *metadata.Partition, listener string) State {
	s := State{Leader: metadata.NoLeader}
	for _, id := range p.Replicas {
		if broker := image.Broker(id); !reachable(broker, listener) || !broker.IsOnlineDir(p.Dir(id)) {
			s.Offline = append(s.Offline, id)
		}
	}
	switch leader := image.Broker(p.Leader); {
	case p.Leader < 0 || leader == nil || leader.Fenced:
		s.ErrorCode = kerr.LeaderNotAvailable.Code
	case !reachable(leader, listener):
		s.ErrorCode = kerr.ListenerNotFound.Code
	default:
		s.Leader = p.Leader
	}
	return s
}

func reachable(broker *metadata.Broker, listener string) bool {
	if broker == nil || broker.Fenced {
		return false
	}
	_, listens := broker.Endpoint(listener)
	return listens
}

// audience is a listener and a protocol version. All clients of an audience receive the same
// encoding of a partition.
type audience struct {
	listener string
	version  int16
}

// describe returns a partition for a Metadata response.
func (a audience) describe(image *metadata.Image, p *metadata.Partition, id int) kmsg.MetadataResponseTopicPartition {
	state := StateOf(image, p, a.listener)
	m := kmsg.MetadataResponseTopicPartition{
		Partition: int32(id), ErrorCode: state.ErrorCode, Leader: state.Leader, LeaderEpoch: p.LeaderEpoch,
		Replicas: p.Replicas, ISR: p.ISR, OfflineReplicas: state.Offline,
	}
	switch {
	case state.Leader < 0 && a.version < 6: // these clients do not know LISTENER_NOT_FOUND
		m.ErrorCode = kerr.LeaderNotAvailable.Code
	case a.version == 0:
		// Clients of version 0 fail on a replica whose address is not in the response.
		unreachable := func(id int32) bool { return !reachable(image.Broker(id), a.listener) }
		m.Replicas = slices.DeleteFunc(slices.Clone(p.Replicas), unreachable)
		m.ISR = slices.DeleteFunc(slices.Clone(p.ISR), unreachable)
		if len(m.Replicas) < len(p.Replicas) || len(m.ISR) < len(p.ISR) {
			m.ErrorCode = kerr.ReplicaNotAvailable.Code
		}
	}
	return m
}
