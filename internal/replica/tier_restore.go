package replica

import (
	"fmt"

	"gregor/internal/log"
)

// A topic that is restored from the remote tier is created empty, with TopicConfig.Restoring. The leader of each partition then
// continues after the last remote segment, and its followers start there like any new replica.
//
// Until then the leader serves nobody: a producer would get offsets that remote records have, and a consumer would find its position
// out of range. Clients also wait until each follower in the ISR has continued. The restore ends when all leaders answer clients, and
// after that an empty follower that is elected would begin at offset 0. Producers wait until the restore has ended.

// AwaitsRestore reports whether this broker leads the partition, and serves nothing until ContinueAfter is called.
func (p *Partition) AwaitsRestore() bool {
	ld := p.role.Load().leader
	return ld != nil && ld.awaitsRestore()
}

func (ld *leader) awaitsRestore() bool {
	return ld.p.config.Load().Restoring && !ld.continued.Load() && ld.log.EndOffset() == 0
}

// ContinueAfter makes the empty log of a leader continue after remote records. A partition without any gets a state whose Start is its
// End. It does nothing unless AwaitsRestore is true.
func (p *Partition) ContinueAfter(state log.RemoteState, leaderEpoch int32) error {
	_, err := OnDisk(p, func() (none struct{}, err error) {
		err = p.continueAfter(state, leaderEpoch)
		if err == nil {
			p.noteTiered()
			p.advanced()
		}
		return none, err
	})
	return err
}

func (p *Partition) continueAfter(state log.RemoteState, leaderEpoch int32) error {
	p.lockRole()
	defer p.roleMu.Unlock()
	ld, err := p.lead(leaderEpoch)
	if err != nil || !ld.awaitsRestore() {
		return err
	}
	if n := len(state.Epochs); n > 0 && state.Epochs[n-1].Epoch >= ld.epoch {
		return fmt.Errorf("cannot restore %s: its remote records have leader epoch %d, and the partition is only at %d; "+
			"delete the topic and restore it again", p.subject(), state.Epochs[n-1].Epoch, ld.epoch)
	}
	if state.End > 0 {
		l := ld.log.load()
		if err := l.ContinueAfter(state); err != nil {
			return err
		}
		if err := l.AssignEpoch(ld.epoch, state.End); err != nil {
			return err
		}
	}
	ld.continued.Store(true)
	return nil
}

// checkContinued returns ErrNotLeader, after which clients and followers try again, until the leader has continued.
func (ld *leader) checkContinued() error {
	if ld.awaitsRestore() {
		return ld.p.beingRestored()
	}
	return nil
}

// checkReadable is checkContinued for reads, with which a client also waits for the followers.
func (ld *leader) checkReadable(fromFollower bool) error {
	if !ld.p.config.Load().Restoring {
		return nil
	}
	if err := ld.checkContinued(); err != nil || fromFollower || ld.followersContinued() {
		return err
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
