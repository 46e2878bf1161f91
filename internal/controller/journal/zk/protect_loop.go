package zk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"

	gozk "github.com/go-zookeeper/zk"
)

const (
	// protectInterval is how often a broker checks whether the znodes can be protected with ACLs
	// yet. It also checks whenever a broker starts or stops.
	protectInterval = 30 * time.Second
	// warnInterval is the interval at which the protector repeats the same warning.
	warnInterval = 10 * time.Minute
	// absentBrokerWait is how long the controller waits for a stopped broker without replicas to
	// return, before it restricts the znodes' ACLs anyway. The broker may never return: a
	// decommissioned broker stays in the metadata.
	absentBrokerWait = 5 * time.Minute
	// startWait is how long a starting broker waits for a background task in ZooKeeper, such as
	// restricting the znodes' ACLs. After that, the broker starts while the task continues.
	startWait = time.Second
)

// protector restricts the ACLs of the cluster's znodes. It runs on each broker with
// zookeeper.set.acl=true, but changes ACLs only on the active controller. It waits until the change
// would lock out no broker, and logs the reason for the wait.
type protector struct {
	m       *Mirror
	release func() // lets the start of the broker continue

	// brokers is the watch that fires when a broker starts or stops, or nil if no watch is set.
	brokers <-chan gozk.Event
	// walked identifies the controller term in which this node last checked the ACLs of all znodes.
	walked *fence
	// Only the active controller restricts the ACLs of znodes. On other brokers, idle is the time
	// at which they began to wait for that.
	idle     time.Time
	warning  string
	warnedAt time.Time

	// replaced identifies the controller term in which this node overwrote the ACLs of all znodes.
	// The znodes whose ACLs could not be overwritten are in stillLocked.
	replaced    *fence
	stillLocked subtrees

	absent      []int32 // the brokers that do not run
	absentSince time.Time
}

// ProtectZnodes restricts the ACLs of the existing znodes, if zookeeper.set.acl is true. It waits
// only briefly; any remaining work continues in the background. The broker must be registered, and
// m must have received a metadata image.
func (m *Mirror) ProtectZnodes(ctx context.Context) {
	if !m.e.c.o.OwnZnodes {
		return
	}
	released := make(chan struct{})
	p := &protector{m: m, release: sync.OnceFunc(func() { close(released) })}
	led := m.e.signalLead()
	m.helpers.Go(func() { p.run(led) })
	awaitBriefly(ctx, released)
}

func awaitBriefly(ctx context.Context, done <-chan struct{}) {
	select {
	case <-done:
	case <-time.After(startWait):
	case <-ctx.Done():
	}
}

func (p *protector) run(led <-chan struct{}) {
	for {
		s, err := p.m.e.c.live(p.m.ctx)
		if err != nil {
			return
		}
		done, err := p.attempt(s)
		if err != nil && !ended(err) {
			p.warn("cannot protect the znodes with ACLs, retrying", err.Error())
		}
		if done {
			p.m.e.c.o.Problems.Clear(health.ZooKeeperUnprotected, protectTask)
		}
		p.release()
		var again <-chan time.Time
		var foundOpen <-chan struct{}
		// p.m.foundOpen fires every few seconds while /admin is world-writable, and each signal
		// starts a walk over all znodes. So ignore it if the last attempt failed to restrict
		// /admin.
		if done || p.ordersAreClosed(s) {
			foundOpen = p.m.foundOpen
		}
		if !done {
			again = time.After(protectInterval)
		}
		select {
		case <-foundOpen:
		case <-led:
		case <-again:
		case <-p.brokers:
			p.brokers = nil
		case <-s.over:
			p.brokers = nil
		case <-p.m.ctx.Done():
			return
		}
	}
}

func (p *protector) ordersAreClosed(s *session) bool {
	st, err := s.readProtection(p.m.ctx)
	return err == nil && !st.ordersOpen
}

// protectTask is the subject of the health problem that is reported while the znodes lack the ACLs
// that zookeeper.set.acl requires.
const protectTask = "zookeeper.set.acl"

const stillOpen = "the znodes are still open despite zookeeper.set.acl=true: everybody who reaches ZooKeeper can read the users' keys and change the metadata"

// attempt protects the znodes as far as currently possible, and reports whether nothing is left to
// do.
func (p *protector) attempt(s *session) (done bool, err error) {
	ctx, f := p.m.ctx, p.m.e.leading()
	if p.brokers == nil {
		if _, p.brokers, err = s.childrenW(ctx, brokerIDsPath); err != nil {
			return false, fmt.Errorf("znode %s: %w", s.c.path(brokerIDsPath), err)
		}
	}
	st, err := s.readProtection(ctx)
	if err != nil || f == nil && !st.logOpen {
		return err == nil, err
	}
	running, err := s.readBrokers(ctx)
	if err != nil {
		return false, err
	}
	if st.logOpen {
		if why := p.obstacle(running); why != "" {
			p.idle = time.Time{}
			p.warn(stillOpen, why)
			return false, nil
		}
	}
	if f == nil {
		p.awaitController()
		return false, nil
	}
	if p.walked == f && !st.unfinished {
		return true, nil
	}
	if p.walked == f && !st.logOpen {
		if err := p.closeOrdersAgain(f, st); err != nil {
			return false, err
		}
		// The ACL of /admin is restricted again. Now check all other znodes, because the operator
		// may have removed the restrictions from more than /admin.
		st = protection{}
	}
	if !st.unfinished {
		p.warnAboutOtherOwners(f.s.c.currentOwners(), running[p.m.e.o.NodeID])
	}
	return p.protect(f, st)
}

// warnAboutOtherOwners warns if the ACL on the cluster's znodes grants access to identities other
// than this broker's. The ACL may be intended, or an intruder may have set it to make the cluster
// look protected.
//
// There is one exception. Brokers that share a SASL user may each have their own TLS certificate,
// and the ACL names the certificate of whichever broker wrote it. So in that setup, an unknown
// certificate causes no warning.
func (p *protector) warnAboutOtherOwners(owners, own []gozk.ACL) {
	hasUser := slices.ContainsFunc(own, func(a gozk.ACL) bool { return a.Scheme == "sasl" })
	others := slices.DeleteFunc(slices.Clone(owners), func(a gozk.ACL) bool {
		return slices.Contains(own, a) || a.Scheme == "x509" && hasUser && len(own) > 1
	})
	const subject = "owners of the znodes"
	if len(others) == 0 || own == nil {
		p.m.e.c.o.Problems.Clear(health.DoubtfulSetting, subject)
		return
	}
	why := "the ACL of " + p.m.e.c.path(ownPath) + " names " + idsText(others)
	p.m.e.c.o.Problems.Set(health.DoubtfulSetting, subject, "others than the brokers have permissions: "+why)
	p.log(
		"others than the brokers have permissions on the metadata in ZooKeeper; if that is not intended, run zookeeper-security-migration --zookeeper.acl secure",
		why)
}

// obstacle explains why restricting the ACLs now could lock a broker out, or returns "" if it is
// safe. Stopped brokers count too, because they may be restarting with another certificate.
func (p *protector) obstacle(running runningBrokers) string {
	image, now := p.m.currentImage(), p.m.e.o.Now()
	if absent := running.absent(image, false); !slices.Equal(absent, p.absent) {
		p.absent, p.absentSince = absent, now
	}
	own := running[p.m.e.o.NodeID]
	if own == nil {
		return "this broker is not registered in ZooKeeper"
	}
	if why := running.obstacle(own); why != "" {
		return why
	}
	onlyWithReplicas := now.Sub(p.absentSince) > absentBrokerWait
	if absent := running.absent(image, onlyWithReplicas); len(absent) > 0 {
		return brokersText(absent, "does", "do") +
			" not run, and might be locked out; start all brokers, or run zookeeper-security-migration --zookeeper.acl secure"
	}
	return ""
}

// awaitController is called when the znodes' ACLs could be restricted, but another node is the
// active controller. It warns if that has lasted for protectInterval. It does not block.
func (p *protector) awaitController() {
	now := p.m.e.o.Now()
	if p.idle.IsZero() {
		p.idle = now
	}
	if now.Sub(p.idle) >= protectInterval {
		p.warn(stillOpen, "the controller has not protected them; see its log")
	}
}

// warn logs why the znodes' ACLs are not restricted yet, and reports it as a health problem.
func (p *protector) warn(message, why string) {
	p.m.e.c.o.Problems.Set(health.ZooKeeperUnprotected, protectTask, why)
	p.log(message, why)
}

func (p *protector) log(message, why string) {
	now := p.m.e.o.Now()
	if why == p.warning && now.Sub(p.warnedAt) < warnInterval {
		return
	}
	p.warning, p.warnedAt = why, now
	p.m.log.Warn(message, "reason", why)
}

// protect sets restrictive ACLs on the cluster's znodes. On a cluster that is already protected, it
// restricts any world-accessible znodes that older releases or operators have added.
func (p *protector) protect(f *fence, st protection) (done bool, err error) {
	c := &aclChange{s: f.s, ctx: p.m.ctx, owners: f.s.c.currentOwners(), hasLog: true}
	defer p.report(c)
	p.walked = nil
	if st.ordersOpen || !st.unfinished {
		p.replaced = nil
	}
	// If this controller has already overwritten the ACLs in its current term, retry only the
	// subtrees that it could not change. Overwriting all ACLs again would remove the entries that
	// an operator has added since.
	if p.replaced == f {
		c.replaceIn = p.stillLocked
	}
	if st.unfinished && p.replaced != f {
		err = c.begin(st)
	} else if err = f.s.readOwners(c.ctx); err == nil {
		c.owners = f.s.c.currentOwners()
	}
	// If c.owners is nil, zookeeper-security-migration has just opened the znodes to everybody.
	if err != nil || c.owners == nil {
		return false, err
	}
	if err := c.closeOrders(st); err != nil {
		return false, err
	}
	if err := c.protectParent(); err != nil {
		return false, err
	}
	if !st.unfinished {
		p.release()
	}
	if err := c.walkAll(); err != nil {
		return false, err
	}
	if err := c.lockedError(); err != nil {
		if st.unfinished {
			p.replaced = f
			p.stillLocked = c.lockedTrees()
		}
		return false, err
	}
	if st.unfinished {
		if err := c.finish(); err != nil {
			return false, err
		}
		p.m.log.Info(
			"the znodes are protected now; they were open before, so check the users and their permissions, and renew passwords and tokens",
			"owners", idsText(c.owners), "changed", c.Changed)
	} else if c.Changed > 0 {
		p.m.log.Info("protected znodes that were open", "owners", idsText(c.owners), "changed", c.Changed)
	}
	p.walked = f
	return true, nil
}

// closeOrdersAgain restricts the ACLs of /admin again after an operator has opened that znode to
// everybody. It grants access to the identities in the ACL of /gregor, which is still restricted.
func (p *protector) closeOrdersAgain(f *fence, st protection) error {
	if err := f.s.readOwners(p.m.ctx); err != nil {
		return err
	}
	c := &aclChange{s: f.s, ctx: p.m.ctx, owners: f.s.c.currentOwners(), hasLog: true, replace: true}
	if c.owners == nil {
		// zookeeper-security-migration has just removed the restrictions from the znodes' ACLs, and
		// deposed the controller.
		return errLeadershipLost
	}
	defer p.report(c)
	if err := c.markOrdersOpen(st); err != nil {
		return err
	}
	if err := c.closeOrders(st); err != nil {
		return err
	}
	if err := cmp.Or(c.finish(), c.lockedError()); err != nil {
		return err
	}
	p.m.log.Info("protected znodes that were open", "owners", idsText(c.owners), "changed", c.Changed)
	return nil
}

var errLocked = errors.New("the ACLs of some znodes do not let the brokers change them")

func (c *aclChange) lockedError() error { return lockedError(c.Locked) }

func lockedError(fullPaths []string) error {
	if len(fullPaths) == 0 {
		return nil
	}
	return fmt.Errorf(
		"%w: %s; as a super user of ZooKeeper, give them to the brokers with setAcl -R, or delete what is not the cluster's; "+
			"for a znode that is missing or cannot be deleted, check the ACL of its parent", errLocked, Examples(fullPaths))
}

func (p *protector) report(c *aclChange) {
	c.warnOfDrops(p.m.log)
	if len(c.Deleted) > 0 {
		p.m.log.Warn("deleted znodes that somebody had closed to the brokers; the controller writes those again that it needs",
			"znodes", Examples(c.Deleted))
	}
	if c.Changed > 0 || len(c.Deleted) > 0 {
		// While the znodes were unprotected, anybody could have changed them. Write them again from
		// the cluster's metadata, because Apache Kafka's kafka-configs reads them.
		p.m.rewrite()
	}
	if len(c.Neighbors) > 0 {
		p.m.e.c.o.Problems.Set(health.DoubtfulSetting, "root of ZooKeeper",
			"it was left open for other applications, so everybody can delete /controller")
		p.m.log.Warn(
			"the root of ZooKeeper stays open, because other applications use it: everybody can delete /controller and so disturb elections; "+
				"take the permission to delete from world:anyone with setAcl on /", "others", Examples(c.Neighbors))
	}
}
