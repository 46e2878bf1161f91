package zk

import (
	"errors"
	"time"

	"gregor/internal/base/backoff"
)

const maxMirrorPause = time.Minute

// mirrorTask is one part of the work of keeping Kafka's znodes in sync with the metadata. Each part
// has its own backoff after failures, so that a znode with a wrong ACL does not delay the other
// parts.
type mirrorTask struct {
	// name identifies the task in the log and in health reports.
	name string
	// failures counts the consecutive failed attempts.
	failures int
	// pauseEnds fires at the end of the backoff after a failure. It is nil if the task may run.
	pauseEnds <-chan time.Time
}

// attempt calls work unless the task is backing off, and reports whether work ran and succeeded.
func (m *Mirror) attempt(t *mirrorTask, work func() error) bool {
	if t.pauseEnds != nil {
		return false
	}
	err := work()
	// A conflict means that another ZooKeeper client has changed the znodes. Drop the cache of what
	// this node wrote, so that the next attempt compares every znode with the metadata.
	if isConflict(err) {
		m.topicsCopy.written = nil
		m.configsCopy.written = nil
	}
	switch {
	// This is not a failure. kafka-configs has written a change notification to ZooKeeper, and the
	// controller must apply that change first. Doing so makes this task run again.
	case errors.Is(err, errChangesWaiting):
	// If this node is no longer the active controller, schedule no retry. The task runs again when
	// the node is next elected.
	case err == nil || isDeposed(err):
		m.forgetFailure(t)
	default:
		m.pauseAfter(t, err)
	}
	return err == nil
}

// pauseAfter reports that the task t has failed, and starts its backoff, which doubles with each
// consecutive failure.
func (m *Mirror) pauseAfter(t *mirrorTask, err error) {
	pause := backoff.Doubled(time.Second, maxMirrorPause, t.failures)
	t.failures++
	t.pauseEnds = time.After(pause)
	m.e.c.noteResult(t.name, err)
	m.log.Warn(
		"cannot update Kafka's znodes in ZooKeeper, retrying; they may be outdated, and changes of kafka-configs --zookeeper may have to wait",
		"part", t.name, "error", err, "retry_in", pause)
}

func (m *Mirror) forgetFailure(t *mirrorTask) {
	*t = mirrorTask{name: t.name}
	m.e.c.noteResult(t.name, nil)
}
