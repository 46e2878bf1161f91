package replica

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

// connected tells the fetcher whether the broker at the other end of a new connection runs a version without tiered storage.
func (m *fetcher) connected(lacksTiering bool) {
	m.leaderLacksTiering = lacksTiering
	if !lacksTiering {
		m.manager.failures.Clear(health.TieringMismatch, m.leaderSubject())
	}
}

func (m *fetcher) leaderSubject() string {
	return fmt.Sprint("partitions that are led by broker ", m.broker)
}

// distrustsStart reports whether a partition must not raise its log start to the leader's.
func (m *fetcher) distrustsStart(d *followedPartition, leaderStart int64) bool {
	if !m.leaderLacksTiering || leaderStart <= d.start {
		return false
	}
	l := d.f.p.log.Load()
	return l != nil && (l.Config().Tiering.Enabled || l.HasRemotePart())
}

// keepOwnStart replaces a log start that cannot be trusted in the answer for a partition.
func (m *fetcher) keepOwnStart(d *followedPartition, answer *kmsg.FetchResponseTopicPartition) {
	if m.distrustsStart(d, answer.LogStartOffset) {
		answer.LogStartOffset = d.start
		m.manager.failures.Note(health.TieringMismatch, m.leaderSubject(), fmt.Sprintf("%s: %v", d.f.p.subject(), errLeaderLacksTiering))
	}
}
