package zk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	gozk "github.com/go-zookeeper/zk"
)

// Somebody can lock the znode of a user or a broker, or their parent, so that the brokers can neither protect nor correct it. Such a znode
// is distrusted: no keys go there, and nothing is taken from there. A correct ACL does not end that, because the znode may still have a
// deleted credential, or one that a stranger has planted. So it has a marker below distrustedPath until the controller has corrected it.
const distrustedPath = ownPath + "/distrusted"

// ErrDistrusted says that a znode may have outdated values, or those of a stranger.
var ErrDistrusted = errors.New("the znode was locked against the brokers, and its data does not count until the controller has corrected it; " +
	"repeat the command with --bootstrap-server, and see gregor doctor for the znodes that a super user of ZooKeeper must free")

// markerPath returns the marker of a znode. That of /config/users/ann has the name users:ann.
func markerPath(p string) string {
	return distrustedPath + "/" + strings.Replace(strings.TrimPrefix(p, configsPath+"/"), "/", ":", 1)
}

// isReadBack reports whether Apache Kafka's tool builds its changes on this part of the copy.
func isReadBack(p string) bool { return slices.Contains(entityParents, kindOf(p)) }

func (s *session) readDistrusted(ctx context.Context) (subtrees, error) {
	names, err := s.list(ctx, distrustedPath)
	if err != nil {
		return nil, err
	}
	distrusted := subtrees{}
	for _, name := range names {
		p := configsPath + "/" + strings.Replace(name, ":", "/", 1)
		// The controller may delete these znodes, and anybody could create a marker while the cluster was open.
		if checkPath(p) == nil && isReadBack(p) {
			distrusted[p] = true
		}
	}
	return distrusted, nil
}

// distrust creates the marker for a locked znode, if that znode is read back.
func (s *session) distrust(ctx context.Context, p string) error {
	if !isReadBack(p) {
		return nil
	}
	marker := markerPath(itemOf(p))
	// The new version stops a controller that is about to delete the marker of an earlier znode.
	err := s.multi(ctx, ops{s.set(marker, nil, anyVersion)})
	if errors.Is(err, gozk.ErrNoNode) {
		err = s.ensure(ctx, marker, nil)
	}
	if err != nil {
		return fmt.Errorf("znode %s: %w", s.c.path(marker), err)
	}
	return nil
}

// distrustLocked follows a walk that protects znodes.
func (c *aclChange) distrustLocked() error {
	if !c.hasLog || c.owners == nil {
		return nil
	}
	return parallel(len(c.Locked), aclRequests, func(i int) error {
		return c.s.distrust(c.ctx, strings.TrimPrefix(c.Locked[i], c.s.c.chroot))
	})
}
