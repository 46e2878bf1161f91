package zk

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"

	gozk "github.com/go-zookeeper/zk"
)

// This file protects the znodes /admin and /config, which it calls roots.
//
// Without a chroot, anybody may create znodes directly below /. So if an operator deletes a root,
// an unauthorized client can recreate it, fill it with admin requests, and give everything the
// expected ACL. Only the creation zxid tells the new znode from the original. That zxid is
// therefore saved below /gregor, where unauthorized clients cannot write.

func isRoot(p string) bool { return p == adminPath || p == configsPath }

// ownedRoot holds the creation zxid of the znode /admin or /config, to detect that an unauthorized
// client has recreated the znode. The zero value means that no check is needed.
type ownedRoot struct {
	path    string
	created int64
}

// recordPath returns the path of the znode that stores the creation zxid of root, which is /admin
// or /config.
func recordPath(root string) string { return ownPath + "/created-" + path.Base(root) }

// verify returns an error if somebody has replaced the znode r.path, which is /admin or /config.
// Call it after reading that znode's children, and before acting on their data. An unchanged
// creation zxid proves that the znode was not replaced during the reads.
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

// createdZxid returns the zxid at which the znode p was created, or 0 if p is missing or
// unreadable.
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

// ownRoot checks that nobody has deleted and recreated root, which is /admin or /config. It
// compares the znode's creation zxid with the one saved below /gregor. If they differ, it calls
// reclaimRoot to restore the ACL and delete the untrusted children.
//
// If no zxid is saved yet, ownRoot trusts the current znode and saves its zxid. That happens after
// an upgrade from an older release. It also happens in a new cluster, whose first users may already
// be stored below /config.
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

// createOwn creates a znode below /gregor. It returns errNoLog if ZooKeeper holds no metadata log
// of gregor, as in a new cluster or one that runs Apache Kafka.
func (s *session) createOwn(ctx context.Context, p string, data []byte) error {
	err := s.multi(ctx, ops{s.check(headPath, anyVersion), s.create(p, data, 0)})
	if errors.Is(err, gozk.ErrNoNode) {
		return errNoLog
	}
	return err
}

var (
	errNoLog      = errors.New("ZooKeeper has no znode " + headPath)
	errRootLocked = errors.New(
		"somebody has replaced this znode or changed its ACL, and the brokers may not take it back; no request below it counts " +
			"until a super user of ZooKeeper deletes it, or gives it to the brokers with setAcl -R")
)

// ensureAtStart creates the znode p if it is missing. An unauthorized client may have replaced the
// parent, /admin or /config, with a znode whose ACL locks the brokers out. In that case
// ensureAtStart returns nil, so that the broker can still start. The controller reports the problem
// later.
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

// reclaimRoot regains control of /admin or /config after somebody has replaced that znode. It
// restores the ACL, and deletes the untrusted Kafka znodes below it. It then saves the root's new
// creation zxid in record, a znode below /gregor.
//
// Another broker or tool may finish the same repair first, after which new znodes below the root
// are legitimate. So each deletion succeeds only if nobody has updated the saved zxid.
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
		// /config has not been replaced, so only its ACL needs repair. The settings below it are
		// kept.
		if _, err := s.keepConfigsClosed(ctx); err != nil {
			return err
		}
		found, err = s.getACL(ctx, root)
	}
	if err == nil && isOpen(found.acl) && len(record.data) > 0 {
		// Anybody could write to this znode, so its content cannot be trusted. Erase the creation
		// zxid saved below /gregor, so that the next attempt treats the znode as replaced. Do this
		// before fixing the ACL, or a crash in between would leave no sign of the problem.
		return s.multi(ctx, ops{s.set(recordPath(root), nil, record.stat.Version)})
	}
	var stat *gozk.Stat
	if err == nil {
		stat, err = s.setACL(ctx, root, aclFor(root, owners))
	}
	if errors.Is(err, gozk.ErrNoAuth) || err == nil && stat.EphemeralOwner != 0 {
		// The znode is unusable: it is ephemeral, or its ACL locks this broker out. Delete it, so
		// that the next attempt creates it again.
		return s.multi(ctx, ops{unchanged, s.delete(root, anyVersion)})
	}
	if err != nil {
		return err
	}
	created := strconv.FormatInt(stat.Czxid, 10)
	if created == string(record.data) {
		return nil // the root was not replaced; only its ACL was wrong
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
