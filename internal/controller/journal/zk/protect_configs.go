package zk

import (
	"context"
	"errors"
	"fmt"

	gozk "github.com/go-zookeeper/zk"
)

// If an owner of a protected cluster opens configsPath to everybody, a stranger can announce a new user. Open znodes alone are no reason
// to drop the announcements, because the first users of a cluster may wait in such znodes. So the owners note that they have seen the
// znodes closed. An owner who finds them open after that closes them, and drops the announcements.
const (
	// configsClosedPath is that note. Its data is configsFoundOpen until the announcements are dropped, so that the work continues after a crash.
	configsClosedPath = ownPath + "/config-closed"
	configsFoundOpen  = "the znodes were found open"
)

// changeParents are the znodes whose ACLs say who can make a change, or add to that of Apache Kafka's tool.
var changeParents = []string{configsPath, changesPath, usersPath, brokerConfigsPath}

// configsAreOpen reports whether everybody may change one of changeParents. A distrusted one has no part in a change.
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
		// An unreadable configsPath may let everybody replace changesPath. The others cannot hide a way to announce changes:
		// an unreadable changesPath cannot be listed either.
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

// readConfigsState returns the note, and whether the znodes were open while the note was so. The error is a conflict if another owner
// has changed the note meanwhile. closeConfigsAgain writes the note before it changes an ACL, so no opening is missed or counted twice.
func (s *session) readConfigsState(ctx context.Context) (note znode, open bool, err error) {
	note, err = s.find(ctx, configsClosedPath)
	if err != nil {
		return note, false, fmt.Errorf("znode %s: %w", s.c.path(configsClosedPath), err)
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

// keepConfigsClosed closes changeParents if somebody has opened them again. It returns the zxid of the last such closing, or 0. An
// announcement can be trusted if it was created after that zxid, and before the call.
func (s *session) keepConfigsClosed(ctx context.Context) (closingZxid int64, err error) {
	if !s.c.o.OwnZnodes || s.c.currentOwners() == nil {
		return 0, nil
	}
	for range maxConflicts {
		note, open, err := s.readConfigsState(ctx)
		switch {
		case err != nil: // a conflict is tried again
		case note.stat == nil && open:
			return 0, nil // the protector will close them for the first time
		case note.stat == nil:
			err = s.createOwn(ctx, configsClosedPath, nil)
		case open || len(note.data) > 0:
			err = s.closeConfigsAgain(ctx, note)
		case note.stat.Version == 0: // nobody has had to close the znodes again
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

// closeConfigsAgain replaces the ACLs below configsPath, and drops what strangers may have written. Each drop checks the version of
// the note: another owner may have been faster, and the announcements that have come since then count.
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
		return c.lockedError() // a stranger can go on writing announcements, so none counts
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
		if err != nil && !isStuck(err) { // the controller ignores what stays, because it is older than the note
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
