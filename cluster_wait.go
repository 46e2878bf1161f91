package gregor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/network/fault"
	"gregor/internal/node"
)

// Leader waits until a node that is up and connected leads a partition, and returns it.
func (c *Cluster) Leader(ctx context.Context, topic string, partition int32) (leader *Node, err error) {
	err = c.await(ctx, func(v view) error {
		n, err := v.agreed()
		if err != nil {
			return err
		}
		switch p := n.Image().Partition(topic, partition); {
		case p == nil:
			return fmt.Errorf("partition %s-%d does not exist", topic, partition)
		case v[p.Leader] == nil:
			return fmt.Errorf("partition %s-%d has no leader that is up and connected", topic, partition)
		default:
			leader = c.Node(p.Leader)
			return nil
		}
	})
	return leader, named(err)
}

// Controller waits until a node that is up and connected is the active controller, and returns it.
func (c *Cluster) Controller(ctx context.Context) (*Node, error) {
	var id int32
	err := c.await(ctx, func(v view) (err error) {
		id, err = v.controller()
		return err
	})
	return c.Node(id), named(err)
}

// Settle waits until the cluster is stable: nodes that are down or cut off are fenced, and the
// other nodes have an active controller, the same metadata, and all their replicas in sync. If the
// context ends first, the error names the unmet condition.
func (c *Cluster) Settle(ctx context.Context) error { return named(c.await(ctx, view.settled)) }

// view contains the nodes that are up and connected, by id.
type view map[int32]*node.Node

// await polls the cluster until check returns nil, ctx ends, or the cluster is closed.
func (c *Cluster) await(ctx context.Context, check func(view) error) error {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !c.closing.Load() {
		v := view{}
		for _, n := range c.nodes {
			if r := n.current(); isClosed(r.serving) && r.wanted.Err() == nil && n.machine.Reach() == fault.Everybody {
				v[n.id] = r.node
			}
		}
		missing := check(v)
		if missing == nil {
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%w (%d of %d nodes are up and connected): %w", missing, len(v), len(c.nodes), ctx.Err())
		}
	}
	return errClosed
}

func (v view) controller() (int32, error) {
	var active []int32
	for id, n := range v {
		if n.IsActiveController() {
			active = append(active, id)
		}
	}
	// A controller that was cut off considers itself active until it learns of its successor, so
	// there may be two.
	if len(active) != 1 {
		return 0, errors.New("there is no active controller")
	}
	return active[0], nil
}

// agreed returns an arbitrary node of the view. It fails unless all nodes have the same metadata.
func (v view) agreed() (one *node.Node, err error) {
	for _, n := range v {
		if one != nil && one.Image().Offset() != n.Image().Offset() {
			return nil, fmt.Errorf("nodes %d and %d have different metadata", one.NodeID(), n.NodeID())
		}
		one = n
	}
	if one == nil {
		return nil, errors.New("no node can be asked")
	}
	return one, nil
}

func (v view) settled() error {
	if _, err := v.controller(); err != nil {
		return err
	}
	n, err := v.agreed()
	if err != nil {
		return err
	}
	image := n.Image()
	for b := range image.Brokers() {
		switch up := v[b.ID] != nil; {
		case up && b.Fenced:
			return fmt.Errorf("node %d is still fenced", b.ID)
		case !up && !b.Fenced:
			return fmt.Errorf("node %d is not fenced yet", b.ID)
		}
	}
	for t := range image.Topics() {
		for index, p := range t.Partitions {
			if i := slices.IndexFunc(p.Replicas, func(id int32) bool {
				return v[id] != nil && (!p.InISR(id) || v[p.Leader] == nil)
			}); i >= 0 {
				return fmt.Errorf("the replica of %s-%d on node %d is not in sync", t.Name, index, p.Replicas[i])
			}
		}
	}
	return nil
}
