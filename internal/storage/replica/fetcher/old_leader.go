package fetcher

import (
	"errors"
	"fmt"

	"gregor/internal/base/health"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A version of gregor without tiered storage starts every log at its first local segment. If an
// operator runs such a version by mistake and it becomes a leader, it announces that offset as the
// log start. A follower that adopted the offset would delete the remote segments below it when it
// next leads. So a tiered log accepts the records of such a leader, but never its log start. At
// worst the start stays too low, and deleted records remain visible until another broker leads.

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

// distrustsStart reports whether a partition must not raise its log start to the leader's.
func (m *Machine) distrustsStart(fp *followedPartition, leaderStart int64) bool {
	return m.leaderLacksTiering && leaderStart > fp.Start && fp.f.IsTiered()
}

// keepOwnStart overwrites an untrusted log start offset in a response with the follower's own log
// start.
func (m *Machine) keepOwnStart(fp *followedPartition, answer *kmsg.FetchResponseTopicPartition) {
	if m.distrustsStart(fp, answer.LogStartOffset) {
		answer.LogStartOffset = fp.Start
		m.o.Failures.Note(health.TieringMismatch, m.leaderSubject(), fmt.Sprintf("%s: %v", fp.name.String(), errLeaderLacksTiering))
	}
}
