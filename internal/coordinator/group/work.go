package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/records"
)

// Work is what a decision needs from other nodes. It comes with the reply, when the decision is committed. The receiver does it, and
// passes what has succeeded to [Service.Finished]. Work that is lost is given out again with a later heartbeat.
type Work struct {
	Group string

	// For share coordinators. Deletions come first.
	StateEpoch int32
	Delete     []SharePartition
	Initialize []SharePartition
	Reset      bool             // Initialize replaces positions; otherwise a partition that has one keeps it
	Check      []SharePartition // should have state; such work has nothing else to do
	checker    *epochGroup      // the group that asked for Check; only its identity is used

	// For the controller: internal topics of a streams group.
	Create []records.InternalTopic

	// For the leaders of a streams group's changelogs. Such work has nothing else to do.
	Measure *Measurement

	// Only in Finished.
	Error      string           // why the rest has failed
	FoundEpoch int32            // the latest state epoch that a share coordinator had
	Missing    []SharePartition // those of Check that have no state
}

// SharePartition is a partition that a share group has state for.
type SharePartition struct {
	Topic       string
	TopicID     [16]byte
	Partition   int32
	StartOffset int64
}

// noStartOffset lets share.auto.offset.reset decide.
const noStartOffset = -1

// IsEmpty reports whether there is nothing to do.
func (w *Work) IsEmpty() bool {
	return len(w.Initialize)+len(w.Delete)+len(w.Check)+len(w.Create) == 0 && w.Measure == nil
}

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
	if w.Measure != nil {
		m.measured(g, w.Measure)
		return
	}
	if len(w.Check) > 0 {
		m.stateChecked(g, w)
		return
	}
	g.soft.creationError = w.Error
	g.soft.retryMs = 0
	if w.Error != "" {
		g.soft.retryMs = m.now + retryAfterMs
	}
	if g.kind == Share {
		m.stateChanged(g, w)
	}
}
