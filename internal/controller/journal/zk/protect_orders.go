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

// markOrdersOpen notes that the orders were found open. It replaces protectingPath in one step, so that a crash leaves that znode.
func (c *aclChange) markOrdersOpen(st protection) error {
	if !st.ordersOpen {
		return nil
	}
	if err := c.s.ensure(c.ctx, protectingPath, nil); err != nil {
		return err
	}
	return c.s.multi(c.ctx, ops{c.s.delete(protectingPath, anyVersion), c.s.create(protectingPath, nil, 0)})
}

// closeOrders protects adminPath if it is open, and removes the orders that strangers may have written.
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
	if err != nil || c.isLocked(adminPath) || c.isLocked(deleteTopicsPath) { // a stranger can go on writing orders
		return err
	}
	if !st.ordersOpen && slices.Equal(left, suspects) {
		return nil
	}
	data := strings.Join(slices.Insert(left, 0, ordersRemoved), "\n")
	if len(data) > maxZnodeBytes {
		return nil // no order counts until there are fewer
	}
	return c.s.multi(c.ctx, ops{c.s.set(protectingPath, []byte(data), anyVersion)})
}

// resumeClosing is for those who do not protect the cluster any more. It goes on with what closeOrders had to leave, but closes no orders
// that an operator has opened since. It returns the state before its work.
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

// warnOfDrops logs the orders that were deleted.
func (c *aclChange) warnOfDrops(log *slog.Logger) {
	if len(c.Dropped) > 0 {
		log.Warn("requests below /admin in ZooKeeper are dropped, because anybody could have written them while the znodes were open; use Kafka's tools",
			"znodes", Examples(c.Dropped))
	}
}

// closeParentsOfOrders returns the result of listOrders after the closing.
func (c *aclChange) closeParentsOfOrders() ([]string, error) {
	if err := c.walk(adminPath); err != nil {
		return nil, err
	}
	if err := c.s.ensure(c.ctx, deleteTopicsPath, nil); err != nil {
		return nil, err
	}
	// A broker that does not know the new owners yet may have created the znode after the walk.
	if _, err := c.change(deleteTopicsPath); err != nil {
		return nil, err
	}
	return c.s.listOrders(c.ctx)
}

// listOrders returns the paths of all orders that may exist.
func (s *session) listOrders(ctx context.Context) ([]string, error) {
	names, err := s.list(ctx, deleteTopicsPath)
	return append([]string{reassignPath, electPath}, childPaths(deleteTopicsPath, names)...), err
}

// dropOrders deletes orders, and returns those that are locked.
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
