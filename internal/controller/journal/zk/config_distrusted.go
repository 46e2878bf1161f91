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

func markerPath(p string) string { return distrustedPath + "/" + flatName(p) }

// flatName returns the name of a marker or a baseline. It is users:ann for /config/users/ann.
func flatName(p string) string {
	return strings.Replace(strings.TrimPrefix(p, configsPath+"/"), "/", ":", 1)
}

// isReadBack reports whether a znode is an entity, its parent or below it.
func isReadBack(p string) bool { return slices.Contains(entityParents, kindOf(p)) }

func (s *session) readDistrusted(ctx context.Context) (subtrees, error) {
	return s.listFlatNames(ctx, distrustedPath)
}

// listFlatNames returns the znodes for which the children of a parent stand.
func (s *session) listFlatNames(ctx context.Context, parent string) (subtrees, error) {
	names, err := s.list(ctx, parent)
	if err != nil {
		return nil, err
	}
	paths := subtrees{}
	for _, name := range names {
		p := configsPath + "/" + strings.Replace(name, ":", "/", 1)
		// The controller may delete these znodes, and anybody could create a child while the cluster was open.
		if checkPath(p) == nil && isReadBack(p) {
			paths[p] = true
		}
	}
	return paths, nil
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
