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

// markOrdersOpen records that everybody could write below /admin. It does so by deleting and
// re-creating the znode at protectingPath. Both steps are in one multi, so a crash cannot leave
// that znode missing.
func (c *aclChange) markOrdersOpen(st protection) error {
	if !st.ordersOpen {
		return nil
	}
	if err := c.s.ensure(c.ctx, protectingPath, nil); err != nil {
		return err
	}
	return c.s.multi(c.ctx, ops{c.s.delete(protectingPath, anyVersion), c.s.create(protectingPath, nil, 0)})
}

// closeOrders restricts the ACL of /admin if everybody may write there, and removes the requests
// that unauthorized clients may have written.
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
	// If the ACL of a parent znode could not be changed, unauthorized clients may keep writing
	// requests, so the work is not recorded as done.
	if err != nil || c.isLocked(adminPath) || c.isLocked(deleteTopicsPath) {
		return err
	}
	if !st.ordersOpen && slices.Equal(left, suspects) {
		return nil
	}
	data := strings.Join(slices.Insert(left, 0, ordersRemoved), "\n")
	if len(data) > maxZnodeBytes {
		// The list of untrusted requests that could not be deleted does not fit into a znode. No
		// request below /admin is executed until that list is shorter.
		return nil
	}
	return c.s.multi(c.ctx, ops{c.s.set(protectingPath, []byte(data), anyVersion)})
}

// resumeClosing finishes an interrupted attempt to restrict the ACL of /admin (see closeOrders). It
// is for brokers and tools that would not begin such an attempt themselves. If an operator has
// relaxed the ACL after a completed attempt, it stays relaxed. The result is the state of the
// protection before the call.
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

// closeParentsOfOrders protects the tree below /admin, and then returns the paths of all requests
// that may exist there.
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

// dropOrders deletes the requests at paths, and returns the paths that it has no permission to
// delete.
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
