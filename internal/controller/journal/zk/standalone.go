package zk

import (
	"context"
	"errors"
	"fmt"

	gozk "github.com/go-zookeeper/zk"
)

// refuseSeparateServers returns an error if the session's server is standalone, and another address
// in zookeeper.connect leads to a different server. Each broker picks an address by chance, so the
// brokers would form one cluster on each server.
//
// No stored znode can tell a second server from a second address, because the servers may all be
// empty, or be the former members of one ensemble. So the session creates a znode, and looks for it
// at the other addresses. Addresses that do not answer are left to the next start.
func (s *session) refuseSeparateServers(ctx context.Context) error {
	c, own := s.c, s.conn.Server()
	if len(c.hosts) == 1 {
		return nil
	}
	if mode, _ := c.serverStatus(ctx, own, "Mode"); mode != "standalone" {
		return nil
	}
	marker := ownPath + "/server-" + c.id
	if err := s.multi(ctx, ops{s.create(marker, nil, gozk.FlagEphemeral)}); err != nil && !errors.Is(err, gozk.ErrNodeExists) {
		return fmt.Errorf("znode %s: %w", c.path(marker), err)
	}
	separate := parallel(len(c.hosts), len(c.hosts), func(i int) error {
		if c.hosts[i] == own {
			return nil
		}
		return c.refuseWithout(ctx, marker, own, c.hosts[i])
	})
	// The marker is also missing if the session has expired. Then its deletion fails, and the
	// caller tries again in a new session.
	if err := s.multi(ctx, ops{s.delete(marker, anyVersion)}); err != nil && !errors.Is(err, gozk.ErrNoNode) {
		return fmt.Errorf("znode %s: %w", c.path(marker), err)
	}
	return separate
}

// refuseWithout returns an error if a server answers at the address other, and lacks the marker
// that was created at the address own.
func (c *Client) refuseWithout(ctx context.Context, marker, own, other string) error {
	if mode, _ := c.serverStatus(ctx, other, "Mode"); mode == "" {
		return nil
	}
	o := Options{Connect: other + c.chroot, SessionTimeout: c.o.SessionTimeout, Identified: c.o.Identified, Dial: c.o.Dial}
	probe, err := connect(ctx, o, func(probe *Client, ctx context.Context) error {
		return probe.inSession(ctx, func(s *session) error {
			if stat, err := s.exists(ctx, marker); err != nil || stat != nil {
				return err
			}
			return fmt.Errorf("zookeeper.connect names %s and %s, but these servers share no data, because %[1]s is standalone; "+
				"the brokers would form several clusters. Name the same single server on all brokers (the one with their data, if they "+
				"have any), use an ensemble of Apache ZooKeeper, or use controllers instead of ZooKeeper", own, other)
		})
	})
	if err == nil {
		probe.Close()
	}
	return err
}
