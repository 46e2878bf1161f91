package membership

import "context"

// joiner is the metadata log of a KRaft controller.
type joiner interface {
	AutoJoin(context.Context)
}

// AutoJoin adds this controller to the voters in the background, if
// controller.quorum.auto.join.enable is set. It must be the last step of a start. A node whose
// start failed after it was added would leave a dead voter behind, and a quorum of two would have
// no leader.
func (m *Member) AutoJoin() {
	log, isController := (*m.journal.Load()).(joiner)
	if isController && m.o.Live.Load().Bool("controller.quorum.auto.join.enable") {
		m.background.Go(func() {
			m.lateStep.Wait()
			if m.lateError == nil {
				log.AutoJoin(m.ctx)
			}
		})
	}
}
