package membership

import "gregor/internal/controller/journal/raft"

// AutoJoin makes a controller a voter in the background, if controller.quorum.auto.join.enable says so. It must be the last step of a
// start. A node whose start is refused after it was added would leave a dead voter behind, and a quorum of two would have no leader.
func (m *Member) AutoJoin() {
	log, isController := (*m.journal.Load()).(*raft.Member)
	if isController && m.o.Live.Load().Bool("controller.quorum.auto.join.enable") {
		m.background.Go(func() { log.AutoJoin(m.ctx) })
	}
}
