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

// Up to Kafka 3.9, people and tools can give the controller orders by writing znodes below /admin. The active
// controller carries them out and then deletes the znodes.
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

// maxAsked is how many topics or partitions one request has at most. The controller refuses a request that needs too many records.
const maxAsked = 1000

// orders carries out the orders of one kind under one fence.
type orders struct {
	m          *Mirror
	controller Ask
	f          *fence
	root       ownedRoot
	trusted    bool     // only owners of the znodes can have written the orders, or zookeeper.set.acl is off
	ignored    []string // orders that never count; see protection.leftOrders
	invalid    int64    // the zxid of the last invalid list that was logged
}

// orderKind is what differs between deletions, elections and reassignments.
type orderKind interface {
	// watch sets a watch that a new order fires. The error is gozk.ErrNoNode if the parent of the orders is missing.
	watch() (<-chan gozk.Event, error)
	// carryOut reads the orders and carries them out. It may be repeated at any time, and must then do nothing twice.
	carryOut() error
	// isDue reports whether there is work of which the watch does not tell.
	isDue() bool
}

// isDue is for the kinds whose orders are done at once.
func (o *orders) isDue() bool { return false }

// RunOrders starts to carry out the orders below /admin, for which the mirror needs a store. It stops when the mirror is closed. Each
// kind has its own goroutine, so that an order which fails again and again holds up no other kind.
func (m *Mirror) RunOrders(ask Ask) {
	m.runOrders(ask, deleteTopicsPath, func(o *orders) orderKind { return &deleteOrders{orders: o} })
	m.runOrders(ask, electPath, func(o *orders) orderKind { return &electOrders{orders: o} })
	m.runOrders(ask, reassignPath, func(o *orders) orderKind { return &reassignOrders{orders: o} })
}

func (m *Mirror) runOrders(ask Ask, p string, newKind func(*orders) orderKind) {
	led := m.e.signalLead()
	wake.Up(led) // it may already be the leader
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

// ordersCheck is how often the controller checks whether work is due, and whether it still leads.
const ordersCheck = 500 * time.Millisecond

// serve runs until this node is no longer the leader. It also reads the orders again without an error or an event: a watch on children
// does not tell of their data, and ZooKeeper silently drops the watch on a znode that has become unreadable.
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
				o.m.log.Warn("cannot carry out the requests below /admin in ZooKeeper, retrying", "znode", o.f.s.c.path(p), "error", err, "retry_in", retryAfter)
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

// step carries out the orders once. It keeps a watch that has not fired, because the library cannot remove one.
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

// ask passes orders that have been read to the controller.
func (o *orders) ask(req kmsg.Request) (kmsg.Response, error) {
	if err := o.root.verify(o.m.ctx, o.f.s); err != nil {
		return nil, err
	}
	return o.controller(o.m.ctx, req)
}

// checkTrust finds out whether the orders that are read from now on come from an owner of the znodes.
func (o *orders) checkTrust() error {
	st, err := o.f.s.readProtection(o.m.ctx)
	o.trusted = err == nil && !st.ordersOpen
	o.ignored = st.leftOrders
	if st.ordersOpen {
		wake.Up(o.m.foundOpen)
	}
	return err
}

// dropLeft is for a controller without zookeeper.set.acl in a protected cluster, where no protector removes the strangers' orders.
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

// drop deletes all orders without carrying them out.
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
