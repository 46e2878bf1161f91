package zk

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	gozk "github.com/go-zookeeper/zk"

	"gregor/internal/base/words"
)

// protectingPath exists from the first step of protecting an open cluster to the last, so that the work continues after a crash. Its
// data is ordersRemoved when the orders from before the protection are removed. Each further line is the path of such an order that
// cannot be removed yet. Older releases obey no order while there are such lines.
const (
	protectingPath = ownPath + "/protecting"
	ordersRemoved  = "the requests below /admin are removed"
)

// kafkaRoots are the trees that Apache Kafka protects (ZkData.SecureRootPaths), besides adminPath.
var kafkaRoots = []string{
	configsPath, "/delegation_token", controllerPath, controllerEpochPath, "/cluster", "/kafka-acl", "/kafka-acl-changes", "/kafka-acl-extended",
	"/kafka-acl-extended-changes", "/feature", "/migration", "/latest_producer_id_block", "/isr_change_notification", "/log_dir_event_notification", "/brokers",
}

// kafkaChildren are Kafka's children of those znodes whose names other applications use too, such as /config/application. Without
// a chroot, all other children are left alone.
var kafkaChildren = map[string][]string{
	adminPath:   {"delete_topics", "reassign_partitions", "preferred_replica_election"},
	configsPath: {"topics", "clients", "users", "brokers", "ips", "changes", "client-metrics", "groups"},
	"/cluster":  {"id"},
	"/brokers":  {"ids", "topics", "seqid"},
	"/feature":  {}, "/migration": {}, controllerPath: {},
}

// aclRequests is how many requests an aclChange has in flight. Those of the journal are sent in between.
const aclRequests = 3

// aclChange gives the znodes of a cluster their ACLs.
type aclChange struct {
	s      *session
	ctx    context.Context
	owners []gozk.ACL // nil: open the znodes
	// replace says that every ACL is replaced, because strangers may have put their own names into them. Otherwise only those that
	// allow too much to everybody are, and what an operator has added stays.
	replace bool
	// replaceIn says the same for some trees only.
	replaceIn subtrees
	// hasLog says that the metadata is in the log. Kafka's znodes are only a copy then, and one that cannot be changed may be deleted.
	hasLog bool

	mu sync.Mutex
	ACLResult
}

// ACLResult says what has happened to the znodes of a cluster. Paths include the chroot.
type ACLResult struct {
	Changed int
	Deleted []string // they kept the brokers out, or posed as a broker
	Dropped []string // orders that anybody could have written
	Locked  []string // their ACLs can be changed only by somebody else
	// Neighbors are the znodes of other applications in ZooKeeper's root, for whose sake the root stays open.
	Neighbors []string
}

// protection is how far the protection of a cluster is.
type protection struct {
	logOpen    bool // brokers without a login may be using the cluster
	ordersOpen bool // strangers may have written orders that still exist
	unfinished bool
	closing    bool     // an owner has found the orders open, and has not removed them yet
	leftOrders []string // they may be a stranger's, but cannot be removed
}

// readProtection reads the ACLs first, and protectingPath afterwards. protect creates that znode before it changes an ACL, and
// changes its data after it has removed the orders. So if ordersOpen is false, all orders that are read later come from an owner,
// except leftOrders.
func (s *session) readProtection(ctx context.Context) (st protection, err error) {
	for _, p := range []string{ownPath, adminPath, deleteTopicsPath} {
		found, err := s.getACL(ctx, p)
		if errors.Is(err, gozk.ErrNoNode) {
			continue
		}
		if err != nil && !errors.Is(err, gozk.ErrNoAuth) {
			return st, fmt.Errorf("znode %s: %w", s.c.path(p), err)
		}
		if ownersOf(found.acl) == nil {
			st.ordersOpen = true
			st.logOpen = st.logOpen || p == ownPath
		}
	}
	if st.logOpen {
		st.unfinished = true
		return st, nil
	}
	marker, err := s.find(ctx, protectingPath)
	if st.ordersOpen && errors.Is(err, gozk.ErrNoAuth) { // markOrdersOpen replaces the znode
		return protection{ordersOpen: true, unfinished: true, closing: true}, nil
	}
	lines := strings.Split(string(marker.data), "\n")
	st.closing = marker.stat != nil && lines[0] != ordersRemoved
	st.ordersOpen = st.ordersOpen || st.closing
	st.unfinished = st.ordersOpen || marker.stat != nil
	st.leftOrders = slices.DeleteFunc(lines[1:], func(p string) bool { return !isOrder(p) })
	return st, err
}

// begin makes this client the owner of ownPath, so that new znodes are protected from now on.
func (c *aclChange) begin(st protection) error {
	if st.ordersOpen {
		if err := c.s.ensure(c.ctx, protectingPath, nil); err != nil {
			return err
		}
	}
	if st.logOpen { // the changes of an open cluster count, even if it was protected once
		if _, err := c.s.removeTree(c.ctx, configsClosedPath); err != nil && !isStuck(err) {
			return err
		}
	}
	if _, err := c.s.setACL(c.ctx, ownPath, creatorACL); err != nil {
		return fmt.Errorf("znode %s: %w", c.s.c.path(ownPath), err)
	}
	if err := c.s.readOwners(c.ctx); err != nil {
		return err
	}
	c.owners, c.replace = c.s.c.currentOwners(), true
	return c.markOrdersOpen(st) // until now a stranger could create, change or delete the znode
}

// finish records that the cluster is protected, unless the ACL of a znode could not be changed.
func (c *aclChange) finish() error {
	if len(c.Locked) > 0 {
		return nil
	}
	_, err := c.s.removeTree(c.ctx, protectingPath)
	return err
}

// walkAll changes all trees, those with secrets first.
func (c *aclChange) walkAll() error {
	roots, err := c.roots()
	if err != nil {
		return err
	}
	if err := c.guardConfigs(); err != nil { // the walk would hide that the znodes were open
		return err
	}
	for _, root := range roots {
		if err := c.walk(root); err != nil {
			return err
		}
	}
	return c.guardConfigs() // notes that they are closed
}

// guardConfigs calls keepConfigsClosed in a cluster that is being protected. It leaves locked znodes to the walk, which reports them.
func (c *aclChange) guardConfigs() error {
	if !c.hasLog || c.owners == nil {
		return nil
	}
	_, err := c.s.keepConfigsClosed(c.ctx)
	if isStuck(err) || errors.Is(err, errLocked) {
		return nil
	}
	return err
}

// roots returns the trees of the cluster. Below a cluster of Apache Kafka, ownPath may be the chroot of another one.
func (c *aclChange) roots() ([]string, error) {
	roots := slices.Concat([]string{usersPath, brokerConfigsPath, adminPath}, kafkaRoots)
	if !c.hasLog {
		other, err := c.s.exists(c.ctx, ownPath+ownPath)
		if other != nil || errors.Is(err, gozk.ErrNoAuth) {
			return roots, nil
		}
		if err != nil {
			return nil, err
		}
	}
	return slices.Insert(roots, 0, ownPath), nil
}

// walk changes a znode and those below it. It lists the children of a znode after it has changed its ACL, so a stranger cannot add
// or replace one that the walk misses.
func (c *aclChange) walk(root string) error {
	for level := []string{root}; len(level) > 0; {
		below := make([][]string, len(level))
		if err := parallel(len(level), aclRequests, func(i int) (err error) {
			below[i], err = c.visit(level[i])
			return err
		}); err != nil {
			return err
		}
		level = slices.Concat(below...)
	}
	return nil
}

// visit changes one znode, and returns the paths of its children.
func (c *aclChange) visit(p string) (children []string, err error) {
	stat, err := c.change(p)
	var names []string
	if err == nil && stat != nil && stat.NumChildren > 0 {
		names, err = c.s.children(c.ctx, p)
	}
	switch {
	case errors.Is(err, gozk.ErrNoNode):
		return nil, nil
	case errors.Is(err, gozk.ErrNoAuth):
		return nil, c.removeOrReport(p)
	case err != nil:
		return nil, fmt.Errorf("znode %s: %w", c.s.c.path(p), err)
	}
	known, shared := kafkaChildren[p]
	for _, name := range names {
		if !shared || c.s.c.chroot != "" || slices.Contains(known, name) {
			children = append(children, p+"/"+name)
		}
	}
	return children, nil
}

// change gives a znode its ACL if that is necessary. The stat is nil if the znode is gone.
func (c *aclChange) change(p string) (*gozk.Stat, error) {
	found, err := c.s.getACL(c.ctx, p)
	if err != nil {
		return nil, err
	}
	if path.Dir(p) == brokerIDsPath {
		if found.stat.EphemeralOwner != 0 {
			return found.stat, nil // its ACL shows the setting of that broker
		}
		if c.hasLog && c.owners != nil {
			return nil, c.removeOrReport(p) // it would keep the broker with that id from starting
		}
	}
	if found.stat.EphemeralOwner != 0 && !isOrder(p) && c.mayRemove(p) {
		return nil, c.removeOrReport(p) // it can have no children, and vanishes when its creator wants
	}
	want := aclFor(p, c.owners)
	if sameACL(found.acl, want) || !c.replaces(p) && everybodyMay(found.acl)&^strangersMay(p) == 0 {
		return found.stat, nil
	}
	return c.set(p, want)
}

func (c *aclChange) replaces(p string) bool {
	return c.replace || c.replaceIn["/"] || c.replaceIn.contains(p)
}

func (c *aclChange) set(p string, acl []gozk.ACL) (*gozk.Stat, error) {
	stat, err := c.s.setACL(c.ctx, p, acl)
	if err == nil {
		c.mu.Lock()
		c.Changed++
		c.mu.Unlock()
	}
	return stat, err
}

// mayRemove reports whether a znode may be a stranger's, and the controller can write it again or does not need it.
func (c *aclChange) mayRemove(p string) bool {
	dispensable := []string{adminPath + "/", configsPath + "/", topicsPath, brokerIDsPath + "/"}
	return c.hasLog && c.replaces(p) && slices.ContainsFunc(dispensable, func(prefix string) bool { return strings.HasPrefix(p, prefix) })
}

// removeOrReport deletes a znode that cannot be protected, if it may. The permission to delete a znode is in the ACL of its parent.
func (c *aclChange) removeOrReport(p string) error {
	if c.hasLog { // also before a deletion: Apache Kafka's tool would delete the credentials that the copy lacks
		if err := c.s.distrust(c.ctx, p); err != nil {
			return err
		}
	}
	if c.mayRemove(p) {
		_, err := c.s.removeTree(c.ctx, p)
		if err == nil {
			c.note(&c.Deleted, p)
		}
		if !isStuck(err) {
			return err
		}
	}
	c.note(&c.Locked, p)
	return nil
}

func (c *aclChange) note(list *[]string, p string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if full := c.s.c.path(p); !slices.Contains(*list, full) {
		*list = append(*list, full)
	}
}

// lockedTrees returns Locked without the chroot.
func (c *aclChange) lockedTrees() subtrees {
	trees := subtrees{}
	for _, full := range c.Locked {
		trees[path.Join("/", strings.TrimPrefix(full, c.s.c.chroot))] = true
	}
	return trees
}

func (c *aclChange) isLocked(p string) bool { return slices.Contains(c.Locked, c.s.c.path(p)) }

// protectParent protects the znode above the cluster's, whose ACL says who may delete /controller.
//
// A chroot belongs to the cluster. The root of ZooKeeper belongs to everybody: it keeps the permission to create, and is not changed
// if other applications use it, or if somebody has already chosen its ACL.
func (c *aclChange) protectParent() error {
	found, err := c.s.getACL(c.ctx, "/")
	switch {
	case errors.Is(err, gozk.ErrNoAuth):
		return nil // it is not open
	case err != nil:
		return err
	case c.s.c.chroot != "":
		_, err = c.change("/")
	case everybodyMay(found.acl)&gozk.PermDelete != 0:
		c.Neighbors, err = c.neighbors()
		if err == nil && len(c.Neighbors) == 0 {
			_, err = c.set("/", slices.Concat(c.owners, gozk.WorldACL(gozk.PermRead|gozk.PermCreate)))
		}
	}
	if !errors.Is(err, gozk.ErrNoAuth) {
		return err
	}
	if ownersOf(found.acl) == nil {
		c.note(&c.Locked, "/")
	}
	return nil
}

// openParent undoes protectParent, and what Apache Kafka's tool does to the root. own are the ids of this client.
func (c *aclChange) openParent(own []gozk.ACL) error {
	found, err := c.s.getACL(c.ctx, "/")
	if err == nil && !sameACL(found.acl, openACL) {
		if c.s.c.chroot != "" || everybodyMay(found.acl)&gozk.PermCreate != 0 || containsAll(own, ownersOf(found.acl)) {
			_, err = c.set("/", openACL)
		}
	}
	if errors.Is(err, gozk.ErrNoAuth) {
		return nil // it belongs to ZooKeeper's operator
	}
	return err
}

// neighbors returns the znodes in ZooKeeper's root that belong neither to this cluster nor to ZooKeeper.
func (c *aclChange) neighbors() (others []string, err error) {
	known, err := c.roots()
	if err != nil {
		return nil, err
	}
	known = append(known, openPath, "/zookeeper")
	names, err := c.s.children(c.ctx, "/")
	for _, name := range names {
		if !slices.Contains(known, "/"+name) {
			others = append(others, "/"+name)
		}
	}
	slices.Sort(others)
	return others, err
}

// removeTree deletes a znode and everything below it, and reports whether it existed. Each deletion depends on the checks.
func (s *session) removeTree(ctx context.Context, p string, checks ...any) (existed bool, err error) {
	remove := func() error { return s.multi(ctx, slices.Concat(checks, []any{s.delete(p, anyVersion)})) }
	err = remove()
	if errors.Is(err, gozk.ErrNotEmpty) {
		var names []string
		names, err = s.list(ctx, p)
		for i := 0; err == nil && i < len(names); i++ {
			_, err = s.removeTree(ctx, p+"/"+names[i], checks...)
		}
		if err == nil {
			err = remove()
		}
	}
	if errors.Is(err, gozk.ErrNoNode) {
		return false, nil
	}
	return err == nil, err
}

// Examples returns the first few of some paths, for a message.
func Examples(paths []string) string { return words.Some(paths, 5) }
