package share

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// noticeEpoch marks a request as a notice, which informs a partition leader that the stored state
// of its share partitions was reset or deleted.
//
// Kafka's protocol has no such request. So a notice is a ReadShareGroupStateSummary with
// noticeEpoch as the leader epoch. Apache Kafka ignores that field, and answers with a summary or
// NOT_COORDINATOR.
//
// A notice only makes the leader compare its state with the coordinator's. It does not drop the
// state outright, because a late or repeated notice would then drop valid locks. If a notice is
// lost, the coordinator still refuses writes that are based on the old state. The leader then
// detects the change with its next write, with the next new session, or after idleTime.
const noticeEpoch = -2

// noticeTimeout is how long StateChanged waits for the leaders to answer. It allows for opening a
// connection to a distant broker.
const noticeTimeout = 4 * time.Second

// StateChanged notifies the leaders of the given partitions that a group's share state may have
// been reset or deleted. It waits for their responses, for at most noticeTimeout. A leader that has
// responded delivers no more records from the old state.
func (m *Manager) StateChanged(ctx context.Context, group string, partitions []ident.TopicIDPartition) {
	image := m.o.Image()
	byLeader := map[int32][]ident.TopicIDPartition{}
	for _, tp := range partitions {
		// Always notify this broker too. It may be the leader even if the metadata image, which can
		// be stale, names another broker.
		m.revalidate(group, tp)
		if !Exists(image, tp.TopicID, tp.Partition) {
			continue
		}
		leader := image.TopicByID(tp.TopicID).Partitions[tp.Partition].Leader
		if leader != m.o.NodeID && leader != metadata.NoLeader {
			byLeader[leader] = append(byLeader[leader], tp)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	var sending sync.WaitGroup
	for leader, led := range byLeader {
		sending.Go(func() {
			_, err := m.send(ctx, leader, summaryRequest(group, led, noticeEpoch))
			if err != nil && m.logLimit.Spend(logging.Source{}, "lost notice", 1) {
				m.o.Logger.Warn("cannot tell a leader that the offsets of a share group have changed; it finds out within a minute",
					"group", group, "broker", leader, "error", err.Error())
			}
		})
	}
	sending.Wait()
}

func isNotice(e sharestate.Event) bool {
	return e.Op == sharestate.Summarize && e.LeaderEpoch == noticeEpoch
}

// revalidate compares the in-memory state of a share partition with the share coordinator's state,
// in the background. The partition delivers no records until the comparison is done.
func (m *Manager) revalidate(group string, tp ident.TopicIDPartition) {
	m.mu.Lock()
	p := m.partitions[group][tp]
	m.mu.Unlock()
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.servesAfter = p.requestComparison()
}
