package zk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/config"

	gozk "github.com/go-zookeeper/zk"
)

// distrustedPath is the parent of the markers of distrusted znodes.
//
// Somebody can set an ACL on the znode of a user or a broker, or on its parent, so that the brokers
// can neither protect nor correct it. Such a znode is distrusted: no secrets are written to it, and
// no values are accepted from it. Repairing the ACL is not enough, because the znode may still
// contain a deleted or a planted credential. So the marker stays until the controller has corrected
// the data.
const distrustedPath = ownPath + "/distrusted"

// ErrDistrusted means that a znode may contain stale values, or values from an unauthorized client.
var ErrDistrusted = errors.New(
	"the znode was locked against the brokers, and its data does not count until the controller has corrected it; " +
		"repeat the command with --bootstrap-server, and see gregor doctor for the znodes that a super user of ZooKeeper must free")

// markerPath returns the path of the znode that marks p as distrusted; see distrustedPath.
func markerPath(p string) string { return distrustedPath + "/" + flatName(p) }

// flatName turns a path below /config into a single znode name, such as users:ann for
// /config/users/ann.
func flatName(p string) string {
	return strings.Replace(strings.TrimPrefix(p, configsPath+"/"), "/", ":", 1)
}

// isInEntityTree reports whether p is in /config/users or /config/brokers, the trees from which the
// controller accepts changes.
func isInEntityTree(p string) bool { return slices.Contains(entityParents, kindOf(p)) }

func (s *session) readDistrusted(ctx context.Context) (subtrees, error) {
	return s.listFlatNames(ctx, distrustedPath)
}

// listFlatNames lists the children of parent, whose names come from flatName, and returns the
// original paths.
func (s *session) listFlatNames(ctx context.Context, parent string) (subtrees, error) {
	names, err := s.list(ctx, parent)
	if err != nil {
		return nil, err
	}
	paths := subtrees{}
	for _, name := range names {
		p := configsPath + "/" + strings.Replace(name, ":", "/", 1)
		// Validate the path. The controller may delete the returned znodes, and anybody could
		// create a child of parent while the cluster was open.
		if config.IsZnodePath(p) && isInEntityTree(p) {
			paths[p] = true
		}
	}
	return paths, nil
}

// distrust records that the ACL of the znode p has excluded the brokers, so that its data is
// ignored until the controller has corrected it. It does nothing outside /config/users and
// /config/brokers.
func (s *session) distrust(ctx context.Context, p string) error {
	if !isInEntityTree(p) {
		return nil
	}
	marker := markerPath(itemOf(p))
	// Write the marker even if it exists. A controller may be about to delete it after an earlier
	// correction, and the new version makes that deletion fail.
	err := s.multi(ctx, ops{s.set(marker, nil, anyVersion)})
	if errors.Is(err, gozk.ErrNoNode) {
		err = s.ensure(ctx, marker, nil)
	}
	if err != nil {
		return fmt.Errorf("znode %s: %w", s.c.path(marker), err)
	}
	return nil
}
