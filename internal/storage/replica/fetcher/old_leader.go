package fetcher

import (
	"errors"
	"fmt"

	"gregor/internal/base/health"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A version of gregor without tiered storage lets every log start at its first local segment. If an operator starts such a version by
// mistake and it leads, it announces that as the log start. A follower that took this start over would delete the remote segments below
// it when it leads next. So a tiered log takes the records of such a leader, but never its start. A start that is too low only shows
// deleted records until another broker leads.

var errLeaderLacksTiering = errors.New("the topic has tiered storage, but its leader runs a version of gregor without it; " +
	"start the current version on that broker")

// Connected tells the fetcher whether the broker at the other end of a new connection runs a version without tiered storage.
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

// keepOwnStart replaces a log start that cannot be trusted in the answer for a partition.
func (m *Machine) keepOwnStart(fp *followedPartition, answer *kmsg.FetchResponseTopicPartition) {
	if m.distrustsStart(fp, answer.LogStartOffset) {
		answer.LogStartOffset = fp.Start
		m.o.Failures.Note(health.TieringMismatch, m.leaderSubject(), fmt.Sprintf("%s: %v", fp.name.String(), errLeaderLacksTiering))
	}
}
