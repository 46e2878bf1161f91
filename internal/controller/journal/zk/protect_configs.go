package zk

import (
	"context"
	"errors"
	"fmt"

	gozk "github.com/go-zookeeper/zk"
)

// If an operator opens /config of a protected cluster to everybody, an unauthorized client can
// announce a new user. But open znodes alone are no reason to drop announcements, because the first
// users of a new cluster may be pending in open znodes. So brokers and tools record that they have
// seen /config protected. If they later find it open, they protect it again, and drop the pending
// announcements.
const (
	// configsClosedPath exists once /config has been seen protected. Its data is configsFoundOpen
	// while announcements still have to be dropped, so that the work resumes after a crash.
	configsClosedPath = ownPath + "/config-closed"
	configsFoundOpen  = "the znodes were found open"
)

// changeParents are the znodes whose ACLs decide who can announce a change, or can slip values into
// a change by Apache Kafka's kafka-configs.
var changeParents = []string{configsPath, changesPath, usersPath, brokerConfigsPath}

// configsAreOpen reports whether everybody may change one of changeParents. Distrusted znodes are
// skipped, because their data is never applied.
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
		// An unreadable configsPath is an error, because its ACL may let everybody replace
		// changesPath. The other parents may be unreadable without risk: if changesPath is
		// unreadable, no announcement can be listed or applied.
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

// readConfigsState returns the znode at configsClosedPath, and whether /config was open at the same
// time. It returns a conflict if another broker or tool changes that znode during the call.
// closeConfigsAgain writes the znode before it changes any ACL, so no opening is missed or counted
// twice.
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

// keepConfigsClosed protects changeParents again if somebody has opened them. It returns the zxid
// at which they were last protected again, or 0. An announcement can be trusted if it was created
// after that zxid, and before the call.
func (s *session) keepConfigsClosed(ctx context.Context) (closingZxid int64, err error) {
	if !s.c.o.OwnZnodes || s.c.currentOwners() == nil {
		return 0, nil
	}
	for range maxConflicts {
		note, open, err := s.readConfigsState(ctx)
		switch {
		case err != nil: // the loop retries after a conflict
		case note.stat == nil && open:
			// /config has never been protected. ProtectZnodes will protect it, and keep the pending
			// change notifications.
			return 0, nil
		case note.stat == nil:
			err = s.createOwn(ctx, configsClosedPath, nil)
		case open || len(note.data) > 0:
			err = s.closeConfigsAgain(ctx, note)
		case note.stat.Version == 0: // /config was never found open after it was first protected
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

// closeConfigsAgain replaces the ACLs below /config, and drops the data that unauthorized clients
// may have written. note is the znode at configsClosedPath. Each drop checks its version, because
// another broker or tool may have finished the same work, after which new announcements are valid.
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
		// An unauthorized client may still be able to write announcements, so none may be applied.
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
		// An announcement that cannot be deleted is harmless: the controller ignores it, because it
		// is older than the write of configsClosedPath below.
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
