package replica

import "fmt"

// A topic that is restored from the remote tier is created empty, with TopicConfig.Restoring. The leader of each partition then
// continues after the last remote segment (tier_resume.go), and its followers start there like any new replica.
//
// Clients also wait until each follower in the ISR has continued, because the restore ends when all leaders answer them. Producers wait
// until the restore has ended.

// checkReadable returns ErrNotLeader, after which a client tries again, until the followers have continued.
func (ld *leader) checkReadable(fromFollower bool) error {
	if fromFollower || !ld.p.config.Load().Restoring || ld.followersContinued() {
		return nil
	}
	return ld.p.beingRestored()
}

// checkWritable refuses records and deletions until the restore has ended.
func (p *Partition) checkWritable() error {
	if p.config.Load().Restoring {
		return p.beingRestored()
	}
	return nil
}

func (p *Partition) beingRestored() error {
	return fmt.Errorf("%w: %s is being restored from the remote tier", ErrNotLeader, p.subject())
}

// followersContinued reports whether no follower in the ISR is below the local start.
func (ld *leader) followersContinued() bool {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	for id, r := range ld.remote {
		if ld.inMaximal(id) && max(r.endOffset, 0) < ld.log.load().LocalStartOffset() {
			return false
		}
	}
	return true
}
