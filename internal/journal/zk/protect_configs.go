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
	// configsClosedPath is that note. Its data is closingAgain until the announcements are dropped, so that the work continues after a crash.
	configsClosedPath = ownPath + "/config-closed"
	closingAgain      = "the znodes were found open"
)

// changeParents are the znodes whose ACLs say who can make a change, or add to that of Apache Kafka's tool.
var changeParents = []string{configsPath, changesPath, usersPath, brokerConfigsPath}

// configsAreOpen reports whether everybody may change one of changeParents.
func (s *session) configsAreOpen(ctx context.Context) (bool, error) {
	for _, p := range changeParents {
		found, err := s.getACL(ctx, p)
		if err != nil && !errors.Is(err, gozk.ErrNoNode) && !errors.Is(err, gozk.ErrNoAuth) {
			return false, fmt.Errorf("znode %s: %w", s.c.path(p), err)
		}
		if everybodyMay(found.acl)&^gozk.PermRead != 0 {
			return true, nil
		}
	}
	return false, nil
}

// keepConfigsClosed closes changeParents if somebody has opened them again. It returns the zxid of the last such closing, or 0.
//
// It reads the ACLs before the note, and closeConfigsAgain writes the note before it changes an ACL. So a closing by another owner
// does not hide that the znodes were open: an announcement that exists both before and after the call can be trusted.
func (s *session) keepConfigsClosed(ctx context.Context) (closedAgain int64, err error) {
	if !s.c.o.OwnZnodes || s.c.currentOwners() == nil {
		return 0, nil
	}
	for range maxConflicts {
		open, err := s.configsAreOpen(ctx)
		if err != nil {
			return 0, err
		}
		note, err := s.find(ctx, configsClosedPath)
		switch {
		case err != nil:
			return 0, fmt.Errorf("znode %s: %w", s.c.path(configsClosedPath), err)
		case note.stat == nil && open:
			return 0, nil // the protector will close them for the first time
		case note.stat == nil:
			err = s.createOwn(ctx, configsClosedPath, nil)
		case open || len(note.data) > 0:
			err = s.closeConfigsAgain(ctx, note)
		case note.stat.Version == 0:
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

// closeConfigsAgain replaces the ACLs below configsPath, and drops the announcements. Each deletion checks the version of the note:
// another owner may have been faster, and the announcements that have come since then count.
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
		if err := s.multi(ctx, ops{s.set(configsClosedPath, []byte(closingAgain), version)}); err != nil {
			return err
		}
		version++
	}
	c := &aclChange{s: s, ctx: ctx, owners: owners, hasLog: true, replace: true}
	if err := c.walk(configsPath); err != nil {
		return err
	}
	if err := c.lockedError(); err != nil {
		return err
	}
	names, err := s.list(ctx, changesPath)
	if err != nil {
		return err
	}
	for _, p := range childPaths(changesPath, names) {
		if _, err := s.removeTree(ctx, p, s.check(configsClosedPath, version)); err != nil {
			return fmt.Errorf("znode %s: %w", s.c.path(p), err)
		}
	}
	if err := s.multi(ctx, ops{s.set(configsClosedPath, nil, version)}); err != nil {
		return err
	}
	const warning = "znodes below /config were open to everybody, and are protected again; the waiting changes of kafka-configs --zookeeper are dropped, " +
		"so check the users and settings"
	s.c.log.Warn(warning, "dropped", len(names))
	s.c.o.OnDrop(warning)
	return nil
}
