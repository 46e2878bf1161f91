package replica

import (
	"fmt"

	"gregor/internal/metadata"
)

// A topic that is restored from the remote tier is created empty, with TopicConfig.Restoring set.
// Each leader then moves its log end past the last remote segment, and its followers start from
// there like any new replica.
//
// The restore counts as complete once all leaders answer reads. So a leader refuses reads until
// every follower in the ISR has moved its log end past the remote records. Producers are refused
// until the restore is complete.

// checkReadable refuses reads from clients during a restore from the remote store, with the
// retriable ErrNotLeader. Reads are allowed once every in-sync follower has advanced its log end
// offset past the remote records. During a restore from a backup, they are refused until its end.
func (ld *leader) checkReadable(fromFollower bool) error {
	if !fromFollower && ld.mirrored.IsRestoring() {
		return fmt.Errorf("%w: %s %s", ErrNotLeader, ld.p.subject(), metadata.BeingRestored)
	}
	if fromFollower || !ld.p.config.Load().Restoring || ld.followersContinued() {
		return nil
	}
	return ld.p.beingRestored()
}

// checkWritable returns an error while the topic is being restored from the remote store, or is
// mirrored. No records may be produced or deleted during that time.
func (ld *leader) checkWritable() error {
	if ld.p.config.Load().Restoring {
		return ld.p.beingRestored()
	}
	return ld.checkNotMirrored()
}

func (p *Partition) beingRestored() error {
	return fmt.Errorf("%w: %s is being restored from the remote tier", ErrNotLeader, p.subject())
}

// followersContinued reports whether every follower in the ISR has reached the leader's local log
// start.
func (ld *leader) followersContinued() bool {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	for id, r := range ld.remote {
		if ld.inMaximal(id) && max(r.endOffset, 0) < ld.log.Load().LocalStartOffset() {
			return false
		}
	}
	return true
}
