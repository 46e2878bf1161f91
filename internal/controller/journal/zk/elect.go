package zk

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"gregor/internal/base/wake"
	"gregor/internal/controller/journal/zk/zkdata"

	gozk "github.com/go-zookeeper/zk"
)

// elect acts on the content of /controller that was last read. This node follows the current
// leader, or campaigns if there is none or the leader is dead. It returns the delay after which it
// must be called again, or 0 if the caller should wait for a watch.
func (e *Engine) elect(s *session) (again time.Duration, err error) {
	gone := e.takeEnded()
	if f := e.leading(); f != nil && f.s == s && e.controller.session == s.id() {
		return 0, nil
	} else if f != nil {
		e.log.Warn("no longer the leader of the metadata log", "error", errLeadershipLost, "controller", e.controller.id)
	}
	e.endLeadership()
	takeOver := int64(0)
	switch {
	// The node's startup checks may still fail, so it stays out of elections until Activate is
	// called.
	case e.passive:
		return 0, nil
	case !e.controller.exists:
		if wait := time.Until(e.yieldUntil); wait > 0 {
			e.follow(e.head.Epoch, -1, "")
			return wait, nil
		}
	case e.controller.id == migrationController:
		// The migration tool still holds /controller. But this node has found a metadata log, which
		// exists only after the tool has finished its import. So this node may take over.
		takeOver = e.controller.zxid
	case gone >= 0 && gone == e.controller.id:
		e.log.Info("the process of the controller has ended, taking over", "controller", gone)
		takeOver = e.controller.zxid
	case e.controller.session == s.id():
		// This session still owns /controller, but has lost the leadership, for example because
		// somebody changed the epoch. Campaign again.
	case e.controller.id == e.o.NodeID:
		dead, err := e.isDead(s)
		if err != nil {
			return 0, err
		}
		if !dead {
			e.follow(e.head.Epoch, -1, "")
			return recheckAfter, nil
		}
		e.log.Info("the leader was an earlier process of this node, taking over")
		takeOver = e.controller.zxid
	default:
		return 0, e.followController(s)
	}
	return 0, e.campaign(s, takeOver)
}

// recheckAfter is the interval between calls of isDead. The leader of the metadata log may be
// another process with this node's id, such as this node before a restart. This node then polls
// until that process has ended.
const recheckAfter = time.Second

// isDead is called if the leader is another process with this node's id, and reports whether that
// process has certainly ended. Either of these facts proves it, because the two processes cannot
// share a registration or a lock:
//   - This process has registered the broker id in ZooKeeper.
//   - This process has locked the log directory that the leader used.
func (e *Engine) isDead(s *session) (bool, error) {
	if e.c.hasRegistered(e.o.NodeID) {
		return true, nil
	}
	h, _, err := e.readHead(s)
	if err != nil {
		return false, err
	}
	return e.o.Directory != "" && h.Directory == e.o.Directory && h.Leader == e.o.NodeID, nil
}

// takeEnded returns the id of the leader if [Engine.PeerEnded] has reported its exit since the last
// call. Otherwise it returns -1.
func (e *Engine) takeEnded() int32 {
	e.mu.Lock()
	defer e.mu.Unlock()
	gone := e.endedID
	e.endedID = -1
	return gone
}

// followController catches up with the log, and notifies the handler of the leader and the epoch
// that /gregor/head names.
func (e *Engine) followController(s *session) error {
	n, err := s.get(e.ctx, headPath)
	if err != nil {
		return e.explain(headPath, err)
	}
	if err := e.catchUp(s, n); err != nil {
		return err
	}
	if e.head.Leader != e.controller.id {
		// /controller and /gregor/head name different nodes. There may have been an election since
		// /controller was read, in which case the watch on it fires soon. Otherwise somebody has
		// changed one of the two znodes by hand.
		e.log.Warn("/controller and the head of the metadata log name different controllers",
			"controller", e.controller.id, "head", e.head.Leader)
		e.follow(e.head.Epoch, -1, "")
		return nil
	}
	e.follow(e.head.Epoch, e.head.Leader, e.head.Endpoint)
	return nil
}

// campaign tries to make this node the leader. To depose the current leader, pass the creation zxid
// of its /controller znode as takeOver. campaign may then delete exactly that znode. Pass 0 to
// depose nobody.
func (e *Engine) campaign(s *session, takeOver int64) error {
	tried := int32(-1)
	for {
		epochBefore, epochVersion, err := e.readEpoch(s)
		if err != nil {
			return err
		}
		// Read /controller_epoch first, and the ACL for new znodes second. A tool that changes the
		// ACL also raises the version of /controller_epoch (see deposeController). Every write of a
		// controller checks that version, so this node cannot write with an outdated ACL.
		if err := s.readOwners(e.ctx); err != nil {
			return err
		}
		h, n, err := e.readHead(s)
		if err != nil {
			return err
		}
		// Read /controller only after /controller_epoch. The ZooKeeper transaction below succeeds
		// only if the epoch is unchanged, which means that nobody was elected in between. So it
		// cannot delete a newer /controller than the one read here.
		if err := e.readControllerOnce(s); err != nil {
			return err
		}
		there := e.controller.exists
		if tried >= 0 && e.controller.session == s.id() && h.Writer == e.writer && h.Epoch == tried && epochBefore == tried {
			// The previous attempt succeeded, but its response was lost.
			return e.becomeLeader(s, n, epochVersion)
		}
		if there && e.controller.session != s.id() && e.controller.zxid != takeOver {
			// Another node has won. Make the loop read /controller again.
			e.Campaign()
			return nil
		}
		epoch := max(epochBefore, h.Epoch) + 1
		h.Epoch, h.Leader, h.Endpoint, h.Directory, h.Writer = epoch, e.o.NodeID, e.o.Endpoint, e.o.Directory, e.writer
		h.BaselinesSince = cmp.Or(h.BaselinesSince, epoch)
		// The election is one ZooKeeper transaction. It succeeds only if /controller_epoch and
		// /gregor/head still have the versions that were read above. This has three effects:
		//   - Only one of several candidates can win.
		//   - The old leader can commit nothing afterwards, because its writes check the old
		//     version of /controller_epoch.
		//   - No committed batch is dropped. If the old leader has appended meanwhile, /gregor/head
		//     has changed, and this node starts over.
		var o ops
		if there {
			o = append(o, s.delete(controllerPath, e.controller.version))
		}
		o = append(o,
			s.create(controllerPath, zkdata.ControllerJSON(e.o.NodeID, e.o.Now().UnixMilli()), gozk.FlagEphemeral),
			s.set(controllerEpochPath, strconv.AppendInt(nil, int64(epoch), 10), epochVersion),
			s.set(headPath, h.encode(), n.stat.Version))
		results, err := s.try(e.ctx, o)
		switch {
		case err == nil:
			last := len(results) - 1
			n.data, n.stat = h.encode(), results[last].Stat
			return e.becomeLeader(s, n, results[last-1].Stat.Version)
		case isConflict(err):
			continue // another node was faster
		case answered(err) || ended(err):
			return e.explain(controllerPath, err)
		}
		tried = epoch
		if err := s.await(e.ctx); err != nil {
			return err
		}
	}
}

// readEpoch reads /controller_epoch. It creates the znode if it is missing.
func (e *Engine) readEpoch(s *session) (epoch, version int32, err error) {
	for {
		n, err := s.get(e.ctx, controllerEpochPath)
		if err == nil {
			epoch, err := strconv.ParseInt(string(n.data), 10, 32)
			if err != nil || epoch < 0 {
				e.log.Warn("/controller_epoch has no valid epoch; using the epoch of the metadata log", "data", string(n.data))
				epoch = 0
			}
			return int32(epoch), n.stat.Version, nil
		}
		if !errors.Is(err, gozk.ErrNoNode) {
			return 0, 0, e.explain(controllerEpochPath, err)
		}
		if err := s.ensure(e.ctx, controllerEpochPath, []byte("0")); err != nil {
			return 0, 0, e.explain(controllerEpochPath, err)
		}
	}
}

// becomeLeader starts to lead after this node has won an election. n is the znode /gregor/head as
// the election wrote it.
func (e *Engine) becomeLeader(s *session, n znode, epochVersion int32) error {
	// Pass the whole metadata log to the handler before calling its Lead method, so that the new
	// controller starts with complete metadata.
	if err := e.catchUp(s, n); err != nil {
		return err
	}
	f := &fence{s: s, epoch: e.head.Epoch, epochVersion: epochVersion, baselinesSince: e.head.BaselinesSince}
	if err := e.sweepUncommitted(f); err != nil {
		return err
	}
	e.mu.Lock()
	if e.closed || s.ended() {
		e.mu.Unlock()
		return errSessionOver
	}
	e.fence, e.appends, e.next, e.resigning = f, nil, e.head.EndOffset, false
	e.status.Leader, e.status.Epoch, e.endpoint, e.status.Voters = e.o.NodeID, f.epoch, e.o.Endpoint, voters(e.o.NodeID)
	e.status.EndOffset = e.next
	listeners := e.onLead
	e.notify()
	e.mu.Unlock()
	e.reportedEpoch, e.reportedLeader = f.epoch, e.o.NodeID
	e.log.Info("became leader of the metadata log", "epoch", f.epoch, "offset", e.head.EndOffset)
	e.handler.Lead(f.epoch, e.head.EndOffset)
	for _, led := range listeners {
		wake.Up(led)
	}
	return nil
}

// Resign implements journal.Journal. It first writes everything that was appended. Then it deletes
// /controller and lets other nodes be elected first. If there are no other brokers it does nothing.
func (e *Engine) Resign(ctx context.Context) error {
	began := false
	err := e.perform(ctx, func(ctx context.Context) (err error) {
		began, err = e.resign(ctx)
		return err
	})
	if err != nil || !began {
		return err
	}
	err = e.await(ctx, func() bool { return e.status.Leader >= 0 && e.status.Leader != e.o.NodeID })
	if errors.Is(err, context.DeadlineExceeded) {
		return nil // /controller is deleted, so the election is under way; a distant ZooKeeper makes it slow
	}
	return err
}

// yieldFor is how long a node that has resigned does not take part in elections.
const yieldFor = 2 * time.Second

func (e *Engine) resign(ctx context.Context) (began bool, err error) {
	f := e.leading()
	if f == nil {
		return false, nil
	}
	ids, err := f.s.children(ctx, brokerIDsPath)
	if err != nil {
		return false, e.explain(brokerIDsPath, err)
	}
	own := strconv.Itoa(int(e.o.NodeID))
	if !slices.ContainsFunc(ids, func(id string) bool { return id != own }) {
		return false, nil
	}
	e.mu.Lock()
	e.resigning = true
	e.mu.Unlock()
	for err == nil && e.hasAppends() {
		err = e.write(f)
	}
	e.log.Info("handing over the leadership of the metadata log", "epoch", f.epoch)
	e.yieldUntil = time.Now().Add(yieldFor)
	e.endLeadership()
	if err == nil {
		_, err = f.s.try(ctx, ops{f.check(), f.s.delete(controllerPath, anyVersion)})
	}
	if errors.Is(err, errLeadershipLost) || errors.Is(err, gozk.ErrNoNode) || errors.Is(err, gozk.ErrBadVersion) {
		err = nil // another node has taken over already
	}
	// Take part in the next election. If the handover has failed, this node may have to lead again.
	e.Campaign()
	return true, err
}

func (e *Engine) hasAppends() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.appends) > 0
}
