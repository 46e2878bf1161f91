package zk

import (
	"context"
	"errors"
	"fmt"

	gozk "github.com/go-zookeeper/zk"
)

// If an operator makes /config writable for everybody, an unauthorized client can add a user,
// together with a change notification. Such notifications must be dropped. But a new cluster may
// have the same open ACLs, and the notifications for its first users must be kept.
//
// To tell the two cases apart, brokers and tools record that they have seen /config protected. If
// they later find it open, they protect it again, and drop the pending notifications.
const (
	// configsClosedPath is a znode that records that /config has been protected by ACLs. The first
	// broker or tool that sees the protection creates it.
	//
	// If /config is later found writable by everybody, the pending change notifications cannot be
	// trusted and must be deleted. Until they are gone, this znode contains configsFoundOpen, so
	// that the deletion resumes after a crash.
	configsClosedPath = ownPath + "/config-closed"
	configsFoundOpen  = "the znodes were found open"
)

// changeParents are the znodes whose ACLs protect dynamic settings. A client that may write below
// them can change settings, even without creating a change notification: Apache Kafka's
// kafka-configs would pass its values on with an operator's next change.
var changeParents = []string{configsPath, changesPath, usersPath, brokerConfigsPath}

// configsAreOpen reports whether everybody may write to /config, or to its children for change
// notifications, users or brokers. It skips znodes that are already marked as untrusted, because
// their data is never applied.
func (s *session) configsAreOpen(ctx context.Context) (bool, error) {
	distrusted, err := s.readDistrusted(ctx)
	if err != nil {
		return false, err
	}
	for _, p := range changeParents {
		if distrusted[p] {
			continue
		}
		found, err := s.getACL(ctx, p)
		// Skip a znode that is missing or whose ACL cannot be read. That is safe: for example, if
		// /config/changes is unreadable, no change notification can be applied. But fail if /config
		// itself is unreadable, because its ACL might let everybody replace /config/changes.
		if errors.Is(err, gozk.ErrNoNode) || errors.Is(err, gozk.ErrNoAuth) && p != configsPath {
			continue
		}
		if err != nil {
			return false, fmt.Errorf("znode %s: %w", s.c.path(p), err)
		}
		if isOpen(found.acl) {
			return true, nil
		}
	}
	return false, nil
}

// readConfigsState reads the znode at configsClosedPath, which exists if /config has ever been
// protected by ACLs. It also reports whether everybody may write to /config now.
//
// It returns gozk.ErrBadVersion if that znode changes during the call. Another broker or tool is
// then repairing the ACLs, so the two results might be inconsistent.
func (s *session) readConfigsState(ctx context.Context) (note znode, open bool, err error) {
	note, err = s.find(ctx, configsClosedPath)
	if err != nil {
		return note, false, err
	}
	open, err = s.configsAreOpen(ctx)
	if err != nil || note.stat == nil {
		return note, open, err
	}
	after, err := s.get(ctx, configsClosedPath)
	if err == nil && after.stat.Mzxid != note.stat.Mzxid {
		err = gozk.ErrBadVersion
	}
	return note, open, err
}

// keepConfigsClosed repairs the ACLs of the configuration znodes if somebody has made them writable
// for everybody. It returns the zxid of the last such repair, or 0. A change notification can be
// trusted if it was created after that zxid, and before this call.
func (s *session) keepConfigsClosed(ctx context.Context) (closingZxid int64, err error) {
	if !s.c.o.OwnZnodes || s.c.currentOwners() == nil {
		return 0, nil
	}
	for range maxConflicts {
		note, open, err := s.readConfigsState(ctx)
		switch {
		case err != nil: // handled below the switch
		case note.stat == nil && open:
			// /config has never been protected. ProtectZnodes will protect it, and keep the pending
			// change notifications.
			return 0, nil
		case note.stat == nil:
			err = s.createOwn(ctx, configsClosedPath, nil)
		case open || len(note.data) > 0:
			err = s.closeConfigsAgain(ctx, note)
		case note.stat.Version == 0: // /config has never needed a repair of its ACLs
			return 0, nil
		default:
			return note.stat.Mzxid, nil
		}
		if errors.Is(err, errNoLog) || errors.Is(err, errClusterOpen) {
			return 0, nil
		}
		if err != nil && !isConflict(err) {
			return 0, err
		}
	}
	return 0, fmt.Errorf("somebody keeps opening the znodes below %s; find that client of ZooKeeper, and stop it", s.c.path(configsPath))
}

var errClusterOpen = errors.New("the whole cluster has been opened")

// closeConfigsAgain repairs /config after it was found writable by everybody. It replaces the ACLs,
// and deletes the data that unauthorized clients may have written. The note argument is the znode
// at configsClosedPath, which tracks the repair.
//
// Each deletion succeeds only if that znode is unchanged. A change may mean that another broker or
// tool has finished the repair. Change notifications written after that are valid, and must not be
// deleted.
func (s *session) closeConfigsAgain(ctx context.Context, note znode) error {
	owners, err := s.findOwners(ctx)
	if err != nil {
		return err
	}
	if owners == nil {
		return errClusterOpen
	}
	version := note.stat.Version
	if len(note.data) == 0 {
		if err := s.multi(ctx, ops{s.set(configsClosedPath, []byte(configsFoundOpen), version)}); err != nil {
			return err
		}
		version++
	}
	c := &aclChange{s: s, ctx: ctx, owners: owners, hasLog: true, replace: true}
	if err := c.walk(configsPath); err != nil {
		return err
	}
	if c.isLocked(configsPath) || c.isLocked(changesPath) {
		// An unauthorized client may still be able to write change notifications, so none may be
		// applied.
		return c.lockedError()
	}
	unchanged := s.check(configsClosedPath, version)
	if err := s.withholdValues(ctx, unchanged); err != nil {
		return err
	}
	names, err := s.list(ctx, changesPath)
	if err != nil {
		return err
	}
	for _, p := range childPaths(changesPath, names) {
		_, err := s.removeTree(ctx, p, unchanged)
		// A change notification that cannot be deleted is harmless. This function ends by writing
		// the znode configsClosedPath, and the controller ignores all notifications that are older
		// than that write.
		if err != nil && !isStuck(err) {
			return fmt.Errorf("znode %s: %w", s.c.path(p), err)
		}
	}
	if err := s.multi(ctx, ops{s.set(configsClosedPath, nil, version)}); err != nil {
		return err
	}
	const warning = "znodes below /config were open to everybody, and are protected again; changes that waited there are dropped, " +
		"so check the users and settings with kafka-configs --bootstrap-server"
	s.c.log.Warn(warning, "dropped", len(names), "locked", Examples(c.Locked), "locked_and_deleted", Examples(c.Deleted))
	s.c.o.OnDrop(fmt.Sprintf("%s (earlier changes dropped: %d)", warning, len(names)))
	if err := c.lockedError(); err != nil {
		s.c.o.OnDrop(err.Error())
	}
	return nil
}
