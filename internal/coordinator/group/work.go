package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/records"
)

// Work is what a decision needs from other nodes. It comes with the reply, when the decision is committed. The receiver does it, and
// passes what has succeeded to [Service.Finished]. Work that is lost is given out again with a later heartbeat.
type Work struct {
	Group string

	// For share coordinators.
	StateEpoch int32
	Initialize []SharePartition
	Delete     []SharePartition

	// For the controller: internal topics of a streams group.
	Create []records.InternalTopic

	Error  string // in Finished: why the rest has failed
	Fenced bool   // in Finished: a share coordinator has a later state epoch
}

// SharePartition is a partition that a share group has state for.
type SharePartition struct {
	Topic       string
	TopicID     [16]byte
	Partition   int32
	StartOffset int64 // -1: share.auto.offset.reset decides
}

// IsEmpty reports whether there is nothing to do.
func (w *Work) IsEmpty() bool { return len(w.Initialize)+len(w.Delete)+len(w.Create) == 0 }

// withWork is a reply of the state machine with its work.
type withWork struct {
	kmsg.Response
	work Work
}

// retryAfterMs is how long a group waits after work has failed.
const retryAfterMs = 1000

// finished stores the outcome of work.
func (m *Machine) finished(w *Work) {
	g := m.epochGroups[w.Group]
	if g == nil {
		return
	}
	if g.soft.retryMs, g.soft.creationError = 0, w.Error; w.Error != "" {
		g.soft.retryMs = m.now + retryAfterMs
	}
	if g.kind == Share {
		m.stateChanged(g, w)
	}
}
