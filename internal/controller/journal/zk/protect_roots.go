package zk

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"

	gozk "github.com/go-zookeeper/zk"
)

// Everybody may create znodes directly below /. If an owner of a protected cluster without a chroot deletes adminPath or configsPath,
// a stranger can create that znode again, fill it with requests, and give everything the owners' ACL. Only the zxid of the creation tells
// the new znode from the old one. So that zxid is recorded below ownPath, where strangers cannot write.
// These two znodes are called roots here, as in kafkaRoots.

func isRoot(p string) bool { return p == adminPath || p == configsPath }

// ownedRoot is adminPath or configsPath, as the owners have recorded it. It is zero if there is nothing to check.
type ownedRoot struct {
	path    string
	created int64
}

// recordPath returns the znode that has the zxid of a root's creation.
func recordPath(root string) string { return ownPath + "/created-" + path.Base(root) }

// verify comes between reading below a root and acting on the result. A znode that was the same before and after was the same in between.
func (r ownedRoot) verify(ctx context.Context, s *session) error {
	if r == (ownedRoot{}) {
		return nil
	}
	created, err := s.createdZxid(ctx, r.path)
	if err == nil && created != r.created {
		return fmt.Errorf("somebody has deleted, replaced or locked the znode %s", r.path)
	}
	return err
}

// createdZxid returns 0 for a znode that is missing or unreadable.
func (s *session) createdZxid(ctx context.Context, p string) (int64, error) {
	stat, err := s.exists(ctx, p)
	if stat != nil {
		return stat.Czxid, nil
	}
	if errors.Is(err, gozk.ErrNoAuth) {
		return 0, nil
	}
	return 0, err
}

// ownRoot makes sure that a root is the recorded one. Without a record it records the root as it is: the first users of a new cluster
// wait there, and older releases record nothing.
func (s *session) ownRoot(ctx context.Context, root string) (ownedRoot, error) {
	if s.c.chroot != "" || s.c.currentOwners() == nil {
		return ownedRoot{}, nil
	}
	for range maxConflicts {
		record, err := s.find(ctx, recordPath(root))
		if err != nil {
			return ownedRoot{}, err
		}
		created, err := s.createdZxid(ctx, root)
		if err != nil {
			return ownedRoot{}, err
		}
		text := strconv.FormatInt(created, 10)
		switch {
		case record.stat == nil:
			err = s.createOwn(ctx, recordPath(root), []byte(text))
		case created != 0 && string(record.data) == text:
			return ownedRoot{root, created}, nil
		default:
			err = s.reclaimRoot(ctx, root, record)
			if isStuck(err) || errors.Is(err, errLocked) {
				return ownedRoot{}, fmt.Errorf("znode %s: %w", root, errRootLocked)
			}
		}
		if err != nil && !isConflict(err) {
			return ownedRoot{}, fmt.Errorf("znode %s: %w", root, err)
		}
	}
	return ownedRoot{}, fmt.Errorf("somebody keeps replacing the znode %s; find that client of ZooKeeper, and stop it", root)
}

// createOwn creates a znode below ownPath. The error is errNoLog if the cluster is new or Apache Kafka's.
func (s *session) createOwn(ctx context.Context, p string, data []byte) error {
	err := s.multi(ctx, ops{s.check(headPath, anyVersion), s.create(p, data, 0)})
	if errors.Is(err, gozk.ErrNoNode) {
		return errNoLog
	}
	return err
}

var (
	errNoLog      = errors.New("ZooKeeper has no znode " + headPath)
	errRootLocked = errors.New("somebody has replaced this znode or changed its ACL, and the brokers may not take it back; no request below it counts " +
		"until a super user of ZooKeeper deletes it, or gives it to the brokers with setAcl -R")
)

// ensureAtStart is ensure, except that a stranger's root keeps no broker from starting. The controller reports such a root.
func (s *session) ensureAtStart(ctx context.Context, p string) error {
	err := s.ensure(ctx, p, nil)
	root := path.Dir(p)
	if err == nil || !isRoot(root) {
		return err
	}
	_, err = s.ownRoot(ctx, root)
	if errors.Is(err, errRootLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.ensure(ctx, p, nil)
}

// reclaimRoot closes a root to strangers, deletes Kafka's znodes below it, and records it. Each deletion checks the version of the
// record: another owner may have been faster, and the requests that have come since then count.
func (s *session) reclaimRoot(ctx context.Context, root string, record znode) error {
	unchanged := s.check(recordPath(root), record.stat.Version)
	owners, err := s.findOwners(ctx)
	if err != nil {
		return err
	}
	if err := s.ensure(ctx, root, nil); err != nil {
		return err
	}
	found, err := s.getACL(ctx, root)
	if err == nil && root == configsPath && strconv.FormatInt(found.stat.Czxid, 10) == string(record.data) {
		if _, err := s.keepConfigsClosed(ctx); err != nil { // it closes an open root without deleting the copy
			return err
		}
		found, err = s.getACL(ctx, root)
	}
	if err == nil && isOpen(found.acl) && len(record.data) > 0 {
		// Closing the root would hide that strangers could write there. So the next attempt must take it for a replaced one.
		return s.multi(ctx, ops{s.set(recordPath(root), nil, record.stat.Version)})
	}
	var stat *gozk.Stat
	if err == nil {
		stat, err = s.setACL(ctx, root, aclFor(root, owners))
	}
	if errors.Is(err, gozk.ErrNoAuth) || err == nil && stat.EphemeralOwner != 0 {
		return s.multi(ctx, ops{unchanged, s.delete(root, anyVersion)}) // the next attempt creates it
	}
	if err != nil {
		return err
	}
	created := strconv.FormatInt(stat.Czxid, 10)
	if created == string(record.data) {
		return nil // the root was only unreadable
	}
	for _, p := range childPaths(root, kafkaChildren[root]) {
		if _, err := s.removeTree(ctx, p, unchanged); err != nil {
			return err
		}
	}
	if err := s.multi(ctx, ops{s.set(recordPath(root), []byte(created), record.stat.Version)}); err != nil {
		return err
	}
	const warning = "a znode in ZooKeeper's root was deleted or opened, so anybody could have written there; the requests that waited below it are dropped"
	s.c.log.Warn(warning, "znode", root)
	s.c.o.OnDrop(warning + ": " + root)
	return nil
}
