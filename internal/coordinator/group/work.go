package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/records"
)

// Work lists requests that must be sent to other nodes on behalf of a group. The coordinator's
// state machine cannot send them itself. It passes the Work to the broker together with the reply
// to a client, once its records are committed.
//
// The broker sends the requests, and reports those that succeeded to [Service.Finished]. If a Work
// is lost, it is handed out again with a later heartbeat.
type Work struct {
	Group string

	// These fields are requests to the share coordinators. Delete must be done before Initialize.
	StateEpoch int32
	Delete     []SharePartition
	Initialize []SharePartition
	// Reset is true if the partitions in Initialize get new start offsets even if they already have
	// some.
	Reset bool
	// Check lists the partitions for which the broker verifies that their share state still exists.
	// It is never combined with other work.
	Check []SharePartition
	// checker is the group whose partitions are listed in the Check field. The pointer is only
	// compared, to detect that the group has been deleted and created again.
	checker *epochGroup

	// Create lists the internal topics of a streams group that the controller must create.
	Create []records.InternalTopic

	// Measure asks the partition leaders for the offsets of a streams group's changelogs. It is
	// never combined with other work.
	Measure *Measurement

	// The broker sets the remaining fields before it calls Service.Finished.
	Error      string           // why a part of the work has failed, or ""
	FoundEpoch int32            // the highest state epoch that a share coordinator reported
	Missing    []SharePartition // the partitions in Work.Check that have no share state
}

// SharePartition is a partition that a share group has state for.
type SharePartition struct {
	Topic       string
	TopicID     [16]byte
	Partition   int32
	StartOffset int64
}

// noStartOffset is the StartOffset of a partition whose start is chosen by share.auto.offset.reset.
const noStartOffset = -1

// IsEmpty reports whether there is nothing to do.
func (w *Work) IsEmpty() bool {
	return len(w.Initialize)+len(w.Delete)+len(w.Check)+len(w.Create) == 0 && w.Measure == nil
}

// withWork combines a response for the client with the requests that the broker must send to other
// nodes.
type withWork struct {
	kmsg.Response
	work Work
}

// retryAfterMs is how long a group waits before it retries a failed Work.
const retryAfterMs = 1000

// finished updates a group with the results of the requests that the broker has sent for w.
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
