package zk

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/zk/zkdata"

	gozk "github.com/go-zookeeper/zk"
)

// owner is the content of /controller.
type owner struct {
	exists  bool
	id      int32 // -1 if there is no controller or the data is invalid
	session int64
	// zxid identifies the transaction that created the znode.
	zxid    int64
	version int32
}

// errLeadershipLost is returned when this node has lost the leadership.
var errLeadershipLost = errors.New("another controller was elected, or somebody changed the znodes of the controller")

var errLockedOut = errors.New("the controller has lost its permissions on the metadata log, and gives way to another broker")

// run is the engine's goroutine. It calls serve for each session, until the engine is closed or
// fails.
func (e *Engine) run() {
	defer close(e.done)
	defer e.dropTasks()
	for {
		s, err := e.c.live(e.ctx)
		if err != nil {
			return
		}
		err = e.serve(s)
		e.endLeadership()
		switch {
		case e.ctx.Err() != nil || errors.Is(err, ErrClosed):
			return
		case errors.Is(err, errSessionOver):
		case errors.Is(err, journal.ErrCorrupt) || errors.Is(err, errHandler):
			e.fail(err)
			return
		default:
			e.c.o.Problems.Set(health.NoMetadataLeader, "", "cannot read the metadata log in ZooKeeper: "+err.Error())
			e.log.Error("cannot read the metadata log in ZooKeeper, retrying; this broker receives no metadata until then", "error", err)
			if errors.Is(err, gozk.ErrNoAuth) && e.controller.session == s.id() {
				// Closing the session deletes the ephemeral /controller regardless of ACLs, so
				// another broker can lead.
				s.conn.Close()
				s.end(errLockedOut)
			}
			if !clock.Sleep(e.ctx, retryAfter) {
				return
			}
		}
	}
}

// retryAfter is how long the engine waits after an unexpected error of ZooKeeper, such as missing
// permissions.
const retryAfter = 5 * time.Second

// errHandler wraps the error with which the [journal.Handler] failed to apply the metadata log.
var errHandler = errors.New("cannot apply the metadata log")

func (e *Engine) fail(err error) {
	e.mu.Lock()
	e.failed, e.fence = err, nil
	e.notify()
	e.mu.Unlock()
	e.handler.Fail(err)
}

func (e *Engine) dropTasks() {
	e.mu.Lock()
	defer e.mu.Unlock()
	// Callers that wait for a dropped task are released when e.done is closed.
	e.tasks = nil
}

// serve runs the engine, as leader or follower of the metadata log, for one ZooKeeper session. It
// returns when the session ends or an error occurs.
func (e *Engine) serve(s *session) error {
	var controller, changes <-chan gozk.Event
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	var poller sync.WaitGroup
	defer poller.Wait()
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	missed := make(chan struct{}, 1)
	poller.Go(func() { e.pollHead(ctx, s, missed) })
	for {
		if e.leading() == nil && changes == nil {
			watch, err := e.watchHead(s)
			e.c.noteAccess(err)
			if err != nil {
				return err
			}
			changes = watch
		}
		if controller == nil {
			watch, err := e.readController(s)
			if err != nil {
				return err
			}
			controller = watch
			if next, err := e.elect(s); err != nil {
				return err
			} else if next > 0 {
				timer.Reset(next)
			}
			// The election may have changed this node's role, so check the watches again.
			continue
		}
		if err := e.work(); errors.Is(err, errLeadershipLost) {
			e.log.Warn("no longer the leader of the metadata log", "error", err)
			e.endLeadership()
			controller, changes = nil, nil
			continue
		} else if err != nil {
			return err
		}
		e.c.o.Problems.Clear(health.NoMetadataLeader, "")
		select {
		case <-e.wake:
			if e.wantsElection() {
				controller = nil
			}
		case <-controller:
			controller = nil
		case <-changes:
			changes = nil
		case <-missed:
			changes = nil
		case <-timer.C:
			controller = nil
		case <-s.over:
			return errSessionOver
		case <-e.ctx.Done():
			return ErrClosed
		}
	}
}

// wantsElection reports whether this node should try to become the controller, because Campaign was
// called or another node's process has ended. It clears the flag that Campaign sets.
func (e *Engine) wantsElection() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	wanted := e.campaigns || e.endedID >= 0
	e.campaigns = false
	return wanted
}

// work runs the queued tasks. On the leader, it also writes the batches from Append to ZooKeeper.
func (e *Engine) work() error {
	for {
		e.mu.Lock()
		tasks := e.tasks
		e.tasks = nil
		waiting := len(e.appends) > 0 && e.fence != nil
		e.mu.Unlock()
		if len(tasks) == 0 && !waiting {
			return nil
		}
		for _, f := range tasks {
			f(e.ctx)
		}
		if f := e.leading(); f != nil {
			if err := e.write(f); err != nil {
				return err
			}
		}
	}
}

// readController reads /controller and sets a watch on it.
func (e *Engine) readController(s *session) (<-chan gozk.Event, error) {
	for {
		n, err := s.getW(e.ctx, controllerPath)
		if err == nil {
			e.controller = owner{true, zkdata.ParseController(n.data), n.stat.EphemeralOwner, n.stat.Czxid, n.stat.Version}
			return n.watch, nil
		}
		if !errors.Is(err, gozk.ErrNoNode) {
			return nil, e.explain(controllerPath, err)
		}
		stat, watch, err := s.existsW(e.ctx, controllerPath)
		if err != nil {
			return nil, e.explain(controllerPath, err)
		}
		if stat == nil {
			e.controller = owner{id: -1}
			return watch, nil
		}
	}
}

// readControllerOnce reads /controller without a watch.
func (e *Engine) readControllerOnce(s *session) error {
	n, err := s.get(e.ctx, controllerPath)
	switch {
	case err == nil:
		e.controller = owner{true, zkdata.ParseController(n.data), n.stat.EphemeralOwner, n.stat.Czxid, n.stat.Version}
	case errors.Is(err, gozk.ErrNoNode):
		e.controller = owner{id: -1}
	default:
		return e.explain(controllerPath, err)
	}
	return nil
}

// explain adds the path of the znode to an error. It reports a missing znode of the log as
// journal.ErrCorrupt.
func (e *Engine) explain(p string, err error) error {
	if ended(err) {
		return err
	}
	if errors.Is(err, gozk.ErrNoNode) && p != controllerPath && p != controllerEpochPath {
		return fmt.Errorf("%w: znode %s is missing; it was deleted, or this is another ZooKeeper than before",
			journal.ErrCorrupt, e.c.path(p))
	}
	return fmt.Errorf("znode %s: %w", e.c.path(p), err)
}

// follow records the current leader and epoch, and calls the handler's Follow method if either has
// changed.
func (e *Engine) follow(epoch, leader int32, endpoint string) {
	e.mu.Lock()
	e.status.Leader, e.status.Epoch, e.endpoint = leader, epoch, endpoint
	e.status.Voters = voters(leader)
	e.notify()
	e.mu.Unlock()
	if epoch == e.reportedEpoch && leader == e.reportedLeader {
		return
	}
	e.reportedEpoch, e.reportedLeader = epoch, leader
	e.handler.Follow(epoch, leader)
}

func voters(leader int32) []int32 {
	if leader < 0 {
		return nil
	}
	return []int32{leader}
}

// endLeadership ends the leadership of this node, if it leads. Appended batches that were not
// written are dropped.
func (e *Engine) endLeadership() {
	e.mu.Lock()
	led := e.reportedLeader == e.o.NodeID
	e.fence, e.appends = nil, nil
	e.status.EndOffset = e.status.Committed
	e.mu.Unlock()
	if led {
		e.follow(e.reportedEpoch, -1, "")
	}
}
