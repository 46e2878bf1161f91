package zk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	gozk "github.com/go-zookeeper/zk"
)

// markOrdersOpen records in ZooKeeper that /admin was writable by everyone, so that the admin
// requests there are not trusted. It does so by replacing the znode at protectingPath with a new,
// empty one. The deletion and the creation are one multi operation, so a crash cannot leave the
// path without a znode.
func (c *aclChange) markOrdersOpen(st protection) error {
	if !st.ordersOpen {
		return nil
	}
	if err := c.s.ensure(c.ctx, protectingPath, nil); err != nil {
		return err
	}
	return c.s.multi(c.ctx, ops{c.s.delete(protectingPath, anyVersion), c.s.create(protectingPath, nil, 0)})
}

// closeOrders secures /admin in ZooKeeper, where tools write admin requests such as topic
// deletions. If everybody may write there, closeOrders restricts the ACL. It then removes the
// requests that unauthorized clients might have written.
func (c *aclChange) closeOrders(st protection) (err error) {
	if !st.ordersOpen && len(st.leftOrders) == 0 {
		return nil
	}
	suspects := st.leftOrders
	if st.ordersOpen {
		suspects, err = c.closeParentsOfOrders()
	}
	if errors.Is(err, gozk.ErrNoAuth) {
		c.note(&c.Locked, deleteTopicsPath)
		return nil
	}
	if err != nil {
		return err
	}
	left, err := c.dropOrders(suspects)
	// If the ACL of /admin or /admin/delete_topics could not be changed, unauthorized clients may
	// still write admin requests there. So do not record that all untrusted requests have been
	// removed.
	if err != nil || c.isLocked(adminPath) || c.isLocked(deleteTopicsPath) {
		return err
	}
	if !st.ordersOpen && slices.Equal(left, suspects) {
		return nil
	}
	data := strings.Join(slices.Insert(left, 0, ordersRemoved), "\n")
	if len(data) > maxZnodeBytes {
		// So many untrusted admin requests could not be deleted that their list does not fit into a
		// znode. Store nothing. This is safe, because the controller executes no request below
		// /admin until the list is stored.
		return nil
	}
	return c.s.multi(c.ctx, ops{c.s.set(protectingPath, []byte(data), anyVersion)})
}

// resumeClosing finishes restricting the ACL of /admin if an earlier attempt was interrupted. It
// never starts a new attempt, so an ACL that an operator has relaxed later stays relaxed. The
// result describes how the znodes were protected before the call.
func (c *aclChange) resumeClosing() (protection, error) {
	st, err := c.s.readProtection(c.ctx)
	if err != nil {
		return st, err
	}
	if st.closing {
		if c.owners, err = c.s.findOwners(c.ctx); err != nil {
			return st, err
		}
	}
	return st, c.closeOrders(protection{ordersOpen: st.closing, leftOrders: st.leftOrders})
}

// warnOfDrops logs the requests below /admin that were deleted without being executed.
func (c *aclChange) warnOfDrops(log *slog.Logger) {
	if len(c.Dropped) > 0 {
		log.Warn(
			"requests below /admin in ZooKeeper are dropped, because anybody could have written them while the znodes were open; use Kafka's tools",
			"znodes", Examples(c.Dropped))
	}
}

// closeParentsOfOrders sets the new ACLs on the znodes below /admin, where tools write admin
// requests such as topic deletions. It then returns the paths of all requests that may exist there.
func (c *aclChange) closeParentsOfOrders() ([]string, error) {
	if err := c.walk(adminPath); err != nil {
		return nil, err
	}
	if err := c.s.ensure(c.ctx, deleteTopicsPath, nil); err != nil {
		return nil, err
	}
	// Set the ACL of this znode again. Another broker may have created it with the old ACL after
	// the walk above.
	if _, err := c.change(deleteTopicsPath); err != nil {
		return nil, err
	}
	return c.s.listOrders(c.ctx)
}

// listOrders returns the paths of all requests that may exist below /admin.
func (s *session) listOrders(ctx context.Context) ([]string, error) {
	names, err := s.list(ctx, deleteTopicsPath)
	return append([]string{reassignPath, electPath}, childPaths(deleteTopicsPath, names)...), err
}

// dropOrders deletes the znodes at the given paths, which hold admin requests such as topic
// deletions. It returns the paths that it has no permission to delete.
func (c *aclChange) dropOrders(paths []string) (left []string, err error) {
	for _, p := range paths {
		existed, err := c.s.removeTree(c.ctx, p)
		switch {
		case isStuck(err):
			c.note(&c.Locked, p)
			left = append(left, p)
		case err != nil:
			return nil, fmt.Errorf("znode %s: %w", c.s.c.path(p), err)
		case existed:
			c.Dropped = append(c.Dropped, c.s.c.path(p))
		}
	}
	return left, nil
}
