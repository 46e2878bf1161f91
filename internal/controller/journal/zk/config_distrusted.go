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

// distrustedPath has one child for each config znode whose data must not be trusted.
//
// Somebody can lock the brokers out of the config znode of a user or a broker, by setting an ACL on
// it or on its parent. The brokers then write no secrets to that znode, and accept no values from
// it. Repairing the ACL is not enough, because the znode may still contain a revoked or a planted
// credential. So it stays listed here until the controller has corrected its data.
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

// listFlatNames lists the children of a znode, and converts their names into paths below /config.
// For example, the child users:ann yields /config/users/ann.
func (s *session) listFlatNames(ctx context.Context, parent string) (subtrees, error) {
	names, err := s.list(ctx, parent)
	if err != nil {
		return nil, err
	}
	paths := subtrees{}
	for _, name := range names {
		p := configsPath + "/" + strings.Replace(name, ":", "/", 1)
		// Validate the path, because the controller may delete the znodes at the returned paths.
		// Before ACLs were set, anybody could have created a child with an arbitrary name.
		if config.IsZnodePath(p) && isInEntityTree(p) {
			paths[p] = true
		}
	}
	return paths, nil
}

// distrust records in ZooKeeper that an ACL has locked the brokers out of the znode p. The data of
// p is then ignored until the controller has corrected it. distrust does nothing for znodes outside
// /config/users and /config/brokers.
func (s *session) distrust(ctx context.Context, p string) error {
	if !isInEntityTree(p) {
		return nil
	}
	marker := markerPath(itemOf(p))
	// Write the marker znode even if it already exists. The controller may have repaired p earlier,
	// and may be about to delete the marker. This write changes the marker's version, so that the
	// deletion fails and p stays untrusted.
	err := s.multi(ctx, ops{s.set(marker, nil, anyVersion)})
	if errors.Is(err, gozk.ErrNoNode) {
		err = s.ensure(ctx, marker, nil)
	}
	if err != nil {
		return fmt.Errorf("znode %s: %w", s.c.path(marker), err)
	}
	return nil
}
