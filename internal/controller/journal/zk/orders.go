package zk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"gregor/internal/base/wake"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Up to Kafka 3.9, operators and tools can send requests to the controller by writing znodes below
// /admin. This package calls such a request an order. The active controller executes it, and then
// deletes its znode.
const (
	adminPath        = "/admin"
	deleteTopicsPath = "/admin/delete_topics" // one child for each topic
	reassignPath     = "/admin/reassign_partitions"
	electPath        = "/admin/preferred_replica_election"
)

func isOrder(p string) bool {
	return p == reassignPath || p == electPath || path.Dir(p) == deleteTopicsPath
}

// Ask sends a request to the active controller, which is on this node, and waits for the answer.
type Ask func(ctx context.Context, req kmsg.Request) (kmsg.Response, error)

// maxPerRequest limits the topics or partitions in one request to the controller. The controller
// refuses a request that would write too many metadata records.
const maxPerRequest = 1000

// The orders type executes one kind of the admin requests that tools write below /admin, such as
// topic deletions. A value is used for one term of this node as active controller.
type orders struct {
	m          *Mirror
	controller Ask
	f          *fence
	root       ownedRoot
	// trusted is true if the admin requests below /admin may be executed. Either only authorized
	// clients can have written them, or zookeeper.set.acl is off.
	trusted bool
	// ignored lists the requests that must never be executed, because an unauthorized client may
	// have written them. See protection.leftOrders.
	ignored []string
	// invalid is the zxid of the last malformed request, so that each is logged only once.
	invalid int64
}

// orderKind implements one kind of request below /admin: topic deletions, elections or
// reassignments.
type orderKind interface {
	// watch sets a watch that fires when a request is written. It returns gozk.ErrNoNode if the
	// parent znode is missing.
	watch() (<-chan gozk.Event, error)
	// carryOut reads and executes the pending requests. It must be idempotent, because it may be
	// called again at any time.
	carryOut() error
	// isDue reports whether the pending requests need more work now, although their znodes have not
	// changed.
	isDue() bool
}

// isDue is the default implementation of [orderKind.isDue]. It returns false, because a request
// that is executed in one step leaves no work for later.
func (o *orders) isDue() bool { return false }

// RunOrders starts executing the requests that tools write below /admin, until the mirror is
// closed. The mirror must have a ConfigStore. Each kind of request has its own goroutine, so that a
// request that keeps failing does not block the other kinds.
func (m *Mirror) RunOrders(ask Ask) {
	m.runOrders(ask, deleteTopicsPath, func(o *orders) orderKind { return &deleteOrders{orders: o} })
	m.runOrders(ask, electPath, func(o *orders) orderKind { return &electOrders{orders: o} })
	m.runOrders(ask, reassignPath, func(o *orders) orderKind { return &reassignOrders{orders: o} })
}

func (m *Mirror) runOrders(ask Ask, p string, newKind func(*orders) orderKind) {
	led := m.e.signalLead()
	wake.Up(led) // this node may already be the leader
	m.helpers.Go(func() {
		for {
			select {
			case <-led:
			case <-m.ctx.Done():
				return
			}
			if f := m.e.leading(); f != nil {
				o := &orders{m: m, controller: ask, f: f, trusted: !m.e.c.o.OwnZnodes}
				o.serve(p, newKind(o))
			}
		}
	})
}

// ordersCheck is how often the controller checks whether a request below /admin needs further work,
// and whether this node still leads.
const ordersCheck = 500 * time.Millisecond

// serve executes one kind of request until this node is no longer the leader. It polls in addition
// to watching: a watch on children does not report changes of their data, and ZooKeeper silently
// drops the watch on a znode that has become unreadable.
func (o *orders) serve(p string, kind orderKind) {
	defer o.m.e.c.noteResult(p, nil)
	tick := time.NewTicker(ordersCheck)
	defer tick.Stop()
	var watch <-chan gozk.Event
	var again <-chan time.Time
	var err error
	for due := true; o.m.e.leading() == o.f; {
		if due {
			watch, err = o.step(kind, watch)
			if isDeposed(err) || o.m.e.leading() != o.f {
				return
			}
			o.m.e.c.noteResult(p, err)
			if err != nil {
				o.m.log.Warn("cannot carry out the requests below /admin in ZooKeeper, retrying",
					"znode", o.f.s.c.path(p), "error", err, "retry_in", retryAfter)
			}
			again = time.After(retryAfter)
		}
		due = true
		select {
		case <-watch:
			watch = nil
		case <-again:
		case <-tick.C:
			due = err == nil && (watch == nil || kind.isDue())
		case <-o.f.s.over:
			return
		case <-o.m.ctx.Done():
			return
		}
	}
}

// step executes the pending admin requests of one kind, which tools have written below /admin. It
// returns a ZooKeeper watch for further requests. It reuses a watch that has not fired, because the
// client library cannot remove watches.
func (o *orders) step(kind orderKind, watch <-chan gozk.Event) (_ <-chan gozk.Event, err error) {
	o.root, err = o.f.s.ownRoot(o.m.ctx, adminPath)
	if err != nil {
		return watch, err
	}
	if watch == nil {
		watch, err = kind.watch()
	}
	if errors.Is(err, gozk.ErrNoNode) {
		return nil, o.f.s.ensure(o.m.ctx, deleteTopicsPath, nil)
	}
	if err == nil && o.m.e.c.o.OwnZnodes {
		err = o.checkTrust()
	} else if err == nil && o.m.e.c.currentOwners() != nil {
		err = o.dropLeft()
	}
	if err == nil {
		err = kind.carryOut()
	}
	return watch, err
}

// ask sends req to the controller, on behalf of a tool that wrote a znode below /admin. It first
// verifies that /admin has not been re-created, because an unauthorized client could then have
// written that znode.
func (o *orders) ask(req kmsg.Request) (kmsg.Response, error) {
	if err := o.root.verify(o.m.ctx, o.f.s); err != nil {
		return nil, err
	}
	return o.controller(o.m.ctx, req)
}

// checkTrust sets o.trusted if only authorized clients can write requests below /admin. The result
// applies only to requests that are read after the check.
func (o *orders) checkTrust() error {
	st, err := o.f.s.readProtection(o.m.ctx)
	o.trusted = err == nil && !st.ordersOpen
	o.ignored = st.leftOrders
	if st.ordersOpen {
		wake.Up(o.m.foundOpen)
	}
	return err
}

// dropLeft removes the admin requests that were written below /admin before ACLs protected it,
// because anybody could have written them. Normally ProtectZnodes removes them. dropLeft is needed
// if the cluster uses ACLs, but this controller runs without zookeeper.set.acl.
func (o *orders) dropLeft() error {
	c := &aclChange{s: o.f.s, ctx: o.m.ctx, hasLog: true, replace: true}
	st, err := c.resumeClosing()
	c.warnOfDrops(o.m.log)
	o.trusted = !st.closing
	o.ignored = st.leftOrders
	if st.closing {
		return cmp.Or(err, c.lockedError())
	}
	return err
}

// drop deletes all requests below /admin without executing them.
func (o *orders) drop() error {
	paths, err := o.f.s.listOrders(o.m.ctx)
	if err != nil {
		return err
	}
	c := &aclChange{s: o.f.s, ctx: o.m.ctx}
	_, err = c.dropOrders(paths)
	c.warnOfDrops(o.m.log)
	return cmp.Or(err, c.lockedError())
}

func answerText(code int16, message *string) string {
	if message != nil && *message != "" {
		return *message
	}
	return fmt.Sprint(kerr.ErrorForCode(code))
}
