package run

import (
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// facts is what one poll of the cluster has found out about the partitions that are being
// reassigned, and about their brokers.
type facts struct {
	up            map[int32]bool
	reassignments map[ident.TopicPartition]reassignment // reassignments covers the whole cluster.
	partitions    map[ident.TopicPartition]partitionState
	disks         map[int32]*disks // disks covers the brokers that responded.
	// settings compares the retention settings of the brokers. It is set only in polls that may
	// start moves or elect leaders.
	settings *comparison
	// current is set if the partition states are known to be at least as recent as the
	// reassignments. They can be older, because they come from a broker, whereas the reassignments
	// come directly from the controller.
	current bool
}

// partitionState is the metadata of a partition.
type partitionState struct {
	topicID       [16]byte
	leader        int32
	replicas, isr []int32
}

func newFacts(moves []*move, reassignments map[ident.TopicPartition]reassignment, metadata *kmsg.MetadataResponse) *facts {
	f := &facts{
		up:            brokersUp(metadata),
		reassignments: reassignments,
		partitions:    map[ident.TopicPartition]partitionState{},
		disks:         map[int32]*disks{},
	}
	wanted := map[ident.TopicPartition]bool{}
	for _, m := range moves {
		wanted[m.TopicPartition] = true
	}
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			name := ident.TopicPartition{Topic: *t.Topic, Partition: p.Partition}
			if wanted[name] {
				f.partitions[name] = partitionState{topicID: t.TopicID, leader: p.Leader, replicas: p.Replicas, isr: p.ISR}
			}
		}
	}
	return f
}

// logsOfInterest maps each running broker to the partitions that it sends or receives for the given
// moves.
func (f *facts) logsOfInterest(moves []*move) map[int32][]ident.TopicPartition {
	wanted := map[int32][]ident.TopicPartition{}
	for _, m := range moves {
		state, exists := f.partitions[m.TopicPartition]
		brokers := m.receivers()
		if !exists || len(brokers) == 0 {
			continue
		}
		if !slices.Contains(brokers, state.leader) {
			brokers = append(brokers, state.leader)
		}
		for _, broker := range brokers {
			if f.up[broker] {
				wanted[broker] = append(wanted[broker], m.TopicPartition)
			}
		}
	}
	return wanted
}

// size returns the bytes of a replica, or 0 if they are not known.
func (f *facts) size(broker int32, p ident.TopicPartition) int64 {
	if f.disks[broker] == nil {
		return 0
	}
	return f.disks[broker].logs[p].bytes
}

// whyUnavailable says why a broker has not described its logs.
func (f *facts) whyUnavailable(broker int32) string {
	if f.up[broker] {
		return fmt.Sprintf("broker %d does not answer", broker)
	}
	return fmt.Sprintf("broker %d is down", broker)
}

// isMoving reports whether the partition of m is still being moved, even if to a different target.
func (f *facts) isMoving(m *move) bool {
	_, reassigning := f.reassignments[m.TopicPartition]
	return reassigning || slices.ContainsFunc(m.betweenDirs, func(broker int32) bool { return f.hasFuture(broker, m.TopicPartition) })
}

// hasFuture reports whether a broker has a future replica of p, that is, whether it is moving p to
// another of its log directories.
func (f *facts) hasFuture(broker int32, p ident.TopicPartition) bool {
	if f.disks[broker] == nil {
		return false
	}
	_, copying := f.disks[broker].futures[p]
	return copying
}
