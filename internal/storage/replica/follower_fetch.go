package replica

import (
	"errors"
	"math"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"
)

func (m *Manager) newFetchers() *fetcher.Pool {
	return fetcher.NewPool(fetcher.Options{
		Context: m.ticker.ctx, NodeID: m.o.NodeID, BrokerEpoch: m.brokerEpoch, Config: m.fetching, Clock: m.now,
		Logger: m.logger, Failures: &m.failures, Classify: classifyFetchError, Connect: m.o.Connect, Inline: m.o.Inline,
	})
}

func (m *Manager) fetching() fetcher.Config {
	if m.o.Fetching == nil {
		return fetcher.DefaultConfig()
	}
	return m.o.Fetching()
}

// startFetching hands a follower to a fetcher, if another broker leads the partition.
func (m *Manager) startFetching(f *follower) {
	if f.staysOut {
		m.anyStaysOut.Store(true)
	}
	if f.leader != metadata.NoLeader && f.leader != f.p.nodeID {
		m.fetchers.Add(f, f.p.dir())
	}
}

// UnreachedLeaders returns the leaders that this broker's fetchers have been unable to connect to
// for at least the given time. It does not block, even if a disk hangs.
func (m *Manager) UnreachedLeaders(atLeast time.Duration) []int32 {
	return m.fetchers.UnreachedLeaders(atLeast)
}

func classifyFetchError(err error) fetcher.ErrorClass {
	switch {
	case errors.Is(err, errRoleEnded), errors.Is(err, log.ErrClosed):
		return fetcher.RoleEnded
	case errors.Is(err, errDiskHung): // This case must precede ErrStorage, which errDiskHung wraps.
		return fetcher.DiskHung
	case errors.Is(err, ErrStorage), errors.Is(err, log.ErrDirOffline):
		return fetcher.DirOffline
	case errors.Is(err, log.ErrNoSpace):
		return fetcher.DiskFull
	case errors.Is(err, ErrTierUnavailable): // A broker that has just started does not know the remote segments yet.
		return fetcher.Transient
	}
	return fetcher.Other
}

func (f *follower) Assignment() fetcher.Assignment {
	return fetcher.Assignment{ID: f.p.key(), Name: f.p.name(), Leader: f.leader, LeaderEpoch: f.epoch}
}

func (f *follower) IsCurrent() bool { return f.p.role.Load().follower == f }

func (f *follower) IsTiered() bool {
	l := f.p.log.Load()
	return l != nil && (l.Config().Tiering.Enabled || l.HasRemotePart())
}

func (f *follower) SyncsAppends(patience fetcher.Patience) bool {
	c := f.p.config.Load().Log
	return c != nil && c.FlushMessages != math.MaxInt64 && patience != fetcher.WaitForNothing
}

// InBackground runs work on a worker of the replica's disk, beside the work of other followers. If
// the replica's role changes first, the work finds the new role, and changes nothing.
func (f *follower) InBackground(work func() error, done func(error)) {
	f.p.manager.workers.runInBackground(laneKey{f.p.dir(), followerJob}, func() {
		err := f.settle()
		if err == nil {
			err = work()
		}
		done(err)
	})
}

// startPoll is how often a paused follower checks whether its log start offset has been saved.
const startPoll = 5 * time.Millisecond

// FetchDelay returns how long to wait before the next fetch. A newly added replica waits for the
// fsync of its log before it joins the ISR. A lagging replica waits while it is throttled.
func (f *follower) FetchDelay(offset, leaderHW int64) time.Duration {
	// A fetch confirms the log start offset, so it must also wait while that is being saved.
	if f.log.SavingStart() {
		return startPoll
	}
	if f.awaitsDisk(offset, leaderHW) {
		return joinPoll
	}
	// Throttle only a lagging replica, because producers with acks=all wait for the fetches of
	// in-sync replicas. A replica lags if it is behind the leader's high watermark. While that is
	// unknown, the replica counts as lagging if the metadata shows it outside the ISR.
	if leaderHW == fetcher.UnknownHighWatermark {
		return f.throttled(!f.p.inISR.Load())
	}
	return f.throttled(offset < leaderHW)
}
