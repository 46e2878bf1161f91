package fetcher

import (
	"errors"
	"fmt"

	"gregor/internal/base/health"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An operator may by mistake run a version of gregor that has no tiered storage. As a leader, that
// version announces the offset of its first local segment as the log start offset. If a follower
// adopted this offset and later became the leader, it would delete all remote segments below it.
//
// A tiered follower therefore accepts the records of an outdated leader, but keeps its own log
// start offset. At worst the offset stays too low, and deleted records remain visible until another
// broker leads.

var errLeaderLacksTiering = errors.New("the topic has tiered storage, but its leader runs a version of gregor without it; " +
	"start the current version on that broker")

// Connected tells the fetcher whether the broker at the other end of a new connection runs a
// version without tiered storage.
func (m *Machine) Connected(lacksTiering bool) {
	m.leaderLacksTiering = lacksTiering
	if !lacksTiering {
		m.o.Failures.Clear(health.TieringMismatch, m.leaderSubject())
	}
}

func (m *Machine) leaderSubject() string {
	return fmt.Sprint("partitions that are led by broker ", m.broker)
}

// distrustsStart reports whether the follower of a tiered partition must ignore the leader's higher
// log start offset, because the leader runs a version of gregor without tiered storage.
func (m *Machine) distrustsStart(fp *followedPartition, leaderStart int64) bool {
	return m.leaderLacksTiering && leaderStart > fp.Start && fp.f.IsTiered()
}

// keepOwnStart keeps a tiered follower from adopting the log start offset of a leader that runs a
// version without tiered storage. That leader's offset is too high, because it ignores the remote
// segments. keepOwnStart replaces it in the fetch response with the follower's own log start
// offset.
func (m *Machine) keepOwnStart(fp *followedPartition, answer *kmsg.FetchResponseTopicPartition) {
	if m.distrustsStart(fp, answer.LogStartOffset) {
		answer.LogStartOffset = fp.Start
		m.o.Failures.Note(health.TieringMismatch, m.leaderSubject(), fmt.Sprintf("%s: %v", fp.name.String(), errLeaderLacksTiering))
	}
}
