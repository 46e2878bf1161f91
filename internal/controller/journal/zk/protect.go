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

// protectingPath is a znode that exists while ACLs are being set on a cluster that had none. It
// lets that work resume after a crash.
//
// Part of the work is to remove the pending requests below /admin, because anybody could have
// written them. The znode's data records the result:
//   - The first line is the text in ordersRemoved, once the removal is done.
//   - Each further line is the path of a request that could not be removed.
const (
	protectingPath = ownPath + "/protecting"
	ordersRemoved  = "the requests below /admin are removed"
)

// kafkaRoots are the trees that Apache Kafka protects (ZkData.SecureRootPaths), besides adminPath.
var kafkaRoots = []string{
	configsPath, "/delegation_token", controllerPath, controllerEpochPath,
	"/cluster", "/kafka-acl", "/kafka-acl-changes", "/kafka-acl-extended",
	"/kafka-acl-extended-changes", "/feature", "/migration", "/latest_producer_id_block",
	"/isr_change_notification", "/log_dir_event_notification", "/brokers",
}

// kafkaChildren lists, for some top-level znodes, the children that belong to Kafka. Without a
// chroot, other applications may have children there too, such as /config/application. Their ACLs
// are left alone.
var kafkaChildren = map[string][]string{
	adminPath:   {"delete_topics", "reassign_partitions", "preferred_replica_election"},
	configsPath: {"topics", "clients", "users", "brokers", "ips", "changes", "client-metrics", "groups"},
	"/cluster":  {"id"},
	"/brokers":  {"ids", "topics", "seqid"},
	"/feature":  {}, "/migration": {}, controllerPath: {},
}

// aclRequests limits the concurrent ZooKeeper requests for changing ACLs, so that they do not crowd
// out the requests for the metadata log.
const aclRequests = 3

// aclChange is one pass over a cluster's znodes to change their ACLs. It either restricts access,
// or opens the znodes to everybody.
type aclChange struct {
	s   *session
	ctx context.Context
	// owners are the identities that get full access. If owners is nil, the znodes are opened to
	// everybody.
	owners []gozk.ACL
	// If replace is true, every ACL is overwritten, because unauthorized clients may have added
	// their own identities. If it is false, only the ACLs that grant too much to everybody are
	// overwritten, so entries that an operator has added to other ACLs stay.
	replace bool
	// replaceIn lists subtrees in which every ACL is overwritten, even if the replace field is
	// false.
	replaceIn subtrees
	// hasLog is true if ZooKeeper holds gregor's metadata log. The znodes in Kafka's layout are
	// then only a copy of that log. So if the ACL of such a znode cannot be changed, the znode may
	// be deleted.
	hasLog bool

	mu sync.Mutex
	ACLResult
}

// ACLResult says what has happened to the znodes of a cluster. Paths include the chroot.
type ACLResult struct {
	Changed int
	// Deleted lists the znodes that were deleted because their ACL locked the brokers out, or
	// because they posed as a broker's registration.
	Deleted []string
	// Dropped lists the requests below /admin that were deleted because anybody could have written
	// them.
	Dropped []string
	// Locked lists the znodes that this client has no permission to change.
	Locked []string
	// Neighbors lists the znodes of other applications in ZooKeeper's root. If there are any, the
	// root's ACL is not restricted.
	Neighbors []string
}

// protection describes how far the znodes of a cluster have been protected with ACLs.
type protection struct {
	// logOpen is true if the ACL of /gregor is unrestricted. The cluster may then have brokers that
	// do not authenticate to ZooKeeper.
	logOpen bool
	// ordersOpen is true if existing requests below /admin may come from unauthorized clients.
	ordersOpen bool
	unfinished bool
	// closing is true if a broker or a tool has found that everybody could write to /admin, and has
	// not yet removed the untrusted requests there.
	closing bool
	// leftOrders lists the znodes below /admin that unauthorized clients may have written, and that
	// cannot be removed.
	leftOrders []string
}

// readProtection finds out how far the cluster's znodes have been secured with ACLs.
//
// If st.ordersOpen is false, the caller can trust the admin requests that it later reads from
// /admin, except for those listed in st.leftOrders. That holds even while another node is setting
// the ACLs, because of the order of operations:
//   - The other node creates the marker znode at protectingPath before it changes any ACL. It
//     updates the marker only after it has removed the untrusted requests.
//   - readProtection reads the ACLs before the marker. So if it sees the new ACLs, the marker tells
//     it whether untrusted requests remain.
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
	// While the cluster had no ACLs, anybody could have created this znode and made it unreadable.
	// That is no error, because the znode is replaced when the ACLs are set.
	if st.ordersOpen && errors.Is(err, gozk.ErrNoAuth) {
		return protection{ordersOpen: true, unfinished: true, closing: true}, nil
	}
	lines := strings.Split(string(marker.data), "\n")
	st.closing = marker.stat != nil && lines[0] != ordersRemoved
	st.ordersOpen = st.ordersOpen || st.closing
	st.unfinished = st.ordersOpen || marker.stat != nil
	st.leftOrders = slices.DeleteFunc(lines[1:], func(p string) bool { return !isOrder(p) })
	return st, err
}

// begin starts to secure the cluster, by restricting the ACL of /gregor to this client's
// identities. From then on, new znodes are created with restricted ACLs.
func (c *aclChange) begin(st protection) error {
	if st.ordersOpen {
		if err := c.s.ensure(c.ctx, protectingPath, nil); err != nil {
			return err
		}
	}
	// If the cluster had no ACLs until now, anybody was allowed to change its configs, so all
	// pending change notifications must be applied. They would be dropped if the znode
	// configsClosedPath were left over from an earlier time with ACLs. Remove it.
	if st.logOpen {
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
	// Rewrite the znode that tracks the progress of setting the ACLs. Until now anybody could
	// create, change or delete it.
	return c.markOrdersOpen(st)
}

// finish removes the znode at protectingPath, to record that all ACLs are set. It keeps that znode
// if any ACL could not be changed.
func (c *aclChange) finish() error {
	if len(c.Locked) > 0 {
		return nil
	}
	_, err := c.s.removeTree(c.ctx, protectingPath)
	return err
}

// walkAll sets the ACLs in all trees of the cluster, starting with the trees that contain secrets.
func (c *aclChange) walkAll() error {
	roots, err := c.roots()
	if err != nil {
		return err
	}
	// Check first whether everybody can write to /config. The loop below replaces the ACLs, and
	// afterwards there is no way to tell.
	if err := c.guardConfigs(); err != nil {
		return err
	}
	for _, root := range roots {
		if err := c.walk(root); err != nil {
			return err
		}
	}
	// This second call finds /config protected, and records that in ZooKeeper. If /config is opened
	// to everybody later, its ACLs are then repaired.
	return c.guardConfigs()
}

// guardConfigs repairs the ACLs of the /config znodes if everybody can write to them. It does
// nothing if c removes ACLs rather than sets them, or if ZooKeeper has no gregor metadata log. It
// ignores znodes that this client may not change, because aclChange.walk reports them.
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

// roots returns the paths of the ZooKeeper subtrees that belong to the cluster. It omits /gregor if
// this cluster runs Apache Kafka and /gregor appears to be the chroot of a different cluster.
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

// walk sets the ACLs of root and all its descendants. It lists the children of a znode only after
// changing the znode's ACL, so an unauthorized client cannot add or replace a child that the walk
// misses.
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

// visit sets the ACL of one znode, and returns the paths of its children.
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

// change sets the ACL of the znode p if necessary, and returns its stat. The stat is nil if the
// znode no longer exists.
func (c *aclChange) change(p string) (*gozk.Stat, error) {
	found, err := c.s.getACL(c.ctx, p)
	if err != nil {
		return nil, err
	}
	if path.Dir(p) == brokerIDsPath {
		if found.stat.EphemeralOwner != 0 {
			// This is the registration of a running broker. Keep its ACL, which shows whether that
			// broker has enabled zookeeper.set.acl.
			return found.stat, nil
		}
		if c.hasLog && c.owners != nil {
			// Real broker registrations are ephemeral. Remove this persistent znode, which would
			// keep the broker with that id from starting.
			return nil, c.removeOrReport(p)
		}
	}
	if found.stat.EphemeralOwner != 0 && !isOrder(p) && c.mayRemove(p) {
		// This znode should be persistent, so remove it. An ephemeral one can have no children, and
		// vanishes with its creator's session.
		return nil, c.removeOrReport(p)
	}
	want := aclFor(p, c.owners)
	if sameACL(found.acl, want) || !c.replaces(p) && publicPerms(found.acl)&^publicPermsFor(p) == 0 {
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

// mayRemove reports whether it is acceptable to delete the znode p. Two conditions must hold:
//   - An unauthorized client could have created the znode.
//   - The controller can recreate the znode, or does not need it.
func (c *aclChange) mayRemove(p string) bool {
	dispensable := []string{adminPath + "/", configsPath + "/", topicsPath, brokerIDsPath + "/"}
	return c.hasLog && c.replaces(p) && slices.ContainsFunc(dispensable, func(prefix string) bool { return strings.HasPrefix(p, prefix) })
}

// removeOrReport handles a znode whose ACL this client cannot change. It deletes the znode if that
// is safe, and otherwise lists it in c.Locked. The znode's own ACL does not prevent the deletion,
// because ZooKeeper checks only the ACL of the parent.
func (c *aclChange) removeOrReport(p string) error {
	// Mark the path as untrusted, so that the controller ignores the znode's data until it has
	// rewritten the znode itself.
	//
	// The mark is needed even if the znode is deleted below. Apache Kafka's kafka-configs could
	// recreate a user's znode, without the credentials that it used to contain. A controller that
	// trusted the new znode would delete those credentials from the metadata.
	if c.hasLog {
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

// lockedTrees returns the paths in c.Locked, relative to the chroot.
func (c *aclChange) lockedTrees() subtrees {
	trees := subtrees{}
	for _, full := range c.Locked {
		trees[path.Join("/", strings.TrimPrefix(full, c.s.c.chroot))] = true
	}
	return trees
}

func (c *aclChange) isLocked(p string) bool { return slices.Contains(c.Locked, c.s.c.path(p)) }

// protectParent protects the chroot or, without a chroot, the root of ZooKeeper. The ACL of that
// znode decides who may delete /controller.
//
// A chroot belongs to the cluster, but the root is shared. So everybody keeps the permission to
// create znodes in the root, and its ACL is not changed if other applications use it, or if
// somebody has already restricted it.
func (c *aclChange) protectParent() error {
	found, err := c.s.getACL(c.ctx, "/")
	switch {
	case errors.Is(err, gozk.ErrNoAuth):
		// This client may not read the root, so somebody has already restricted it.
		return nil
	case err != nil:
		return err
	case c.s.c.chroot != "":
		_, err = c.change("/")
	case publicPerms(found.acl)&gozk.PermDelete != 0:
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

// openParent gives everybody full access to the chroot, or to ZooKeeper's root if there is no
// chroot. This undoes a restriction made by gregor or by Apache Kafka's
// zookeeper-security-migration. The own argument lists the identities of this client.
func (c *aclChange) openParent(own []gozk.ACL) error {
	found, err := c.s.getACL(c.ctx, "/")
	if err == nil && !sameACL(found.acl, openACL) {
		if c.s.c.chroot != "" || publicPerms(found.acl)&gozk.PermCreate != 0 || containsAll(own, ownersOf(found.acl)) {
			_, err = c.set("/", openACL)
		}
	}
	if errors.Is(err, gozk.ErrNoAuth) {
		// ZooKeeper's operator has denied this client access to the root. Leave the ACL as it is.
		return nil
	}
	return err
}

// neighbors returns the znodes in ZooKeeper's root that belong neither to this cluster nor to
// ZooKeeper.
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

// removeTree deletes the znode p and all its descendants, and reports whether p existed. Each
// deletion runs atomically with the given ZooKeeper check operations, and fails if one of them
// does.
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

// Examples formats the first five paths for a message.
func Examples(paths []string) string { return words.Some(paths, 5) }
