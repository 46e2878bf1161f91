package zk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// Tool is the connection of a command line tool that works directly in ZooKeeper. The cluster may
// belong to gregor or to Apache Kafka, or may not exist yet.
type Tool struct{ c *Client }

// OpenTool connects to ZooKeeper and changes nothing. The caller must call Close.
func OpenTool(ctx context.Context, o Options) (*Tool, error) {
	c, err := connect(ctx, o, func(*Client, context.Context) error { return nil })
	if err != nil {
		return nil, err
	}
	return &Tool{c}, nil
}

// Close ends the session.
func (t *Tool) Close() { t.c.Close() }

// HasCluster reports whether a broker has ever started with this ZooKeeper.
func (t *Tool) HasCluster(ctx context.Context) (has bool, err error) {
	err = t.c.inSession(ctx, func(s *session) error {
		id, err := s.exists(ctx, clusterIDPath)
		has = id != nil
		return err
	})
	return has, err
}

// Brokers returns the ids of the running brokers.
func (t *Tool) Brokers(ctx context.Context) (ids []string, err error) {
	err = t.c.inSession(ctx, func(s *session) (err error) {
		ids, err = s.list(ctx, brokerIDsPath)
		return err
	})
	return ids, err
}

// Entities returns the sorted names of the znodes below /config/parent, where parent is a path such
// as "users" or "users/ann/clients". The names are escaped as by zkdata.EntityName.
func (t *Tool) Entities(ctx context.Context, parent string) (names []string, err error) {
	err = t.c.inSession(ctx, func(s *session) error {
		p := configsPath + "/" + parent
		if err := s.refuseDistrusted(ctx, p); err != nil {
			return err
		}
		names, err = s.list(ctx, p)
		return err
	})
	slices.Sort(names)
	return names, err
}

// Config returns the settings of an entity such as users/ann. It returns ErrDistrusted if the znode
// may contain stale or unauthorized values. The caller can then still read other entities.
func (t *Tool) Config(ctx context.Context, entity string) (values map[string]string, err error) {
	err = t.c.inSession(ctx, func(s *session) error {
		p := configsPath + "/" + entity
		if err := s.refuseDistrusted(ctx, p); err != nil {
			return err
		}
		_, values, err = s.readConfig(ctx, p)
		return err
	})
	return values, err
}

// findDistrusted checks whether the znode p or one of its ancestors is marked as distrusted, which
// means that its data may be stale or forged. A znode gets this mark when its ACL locks the brokers
// out. findDistrusted returns the closest marked path, or "".
func (s *session) findDistrusted(ctx context.Context, p string) (string, error) {
	distrusted, err := s.readDistrusted(ctx)
	if errors.Is(err, gozk.ErrNoAuth) { // an operator may have given this tool access to configsPath alone
		return "", nil
	}
	return distrusted.nearest(p), err
}

func (s *session) refuseDistrusted(ctx context.Context, p string) error {
	found, err := s.findDistrusted(ctx, p)
	if found != "" {
		return fmt.Errorf("znode %s: %w", s.c.path(found), ErrDistrusted)
	}
	return err
}

func (s *session) readConfig(ctx context.Context, p string) (znode, map[string]string, error) {
	n, err := s.find(ctx, p)
	if err != nil {
		return n, nil, err
	}
	values, err := zkdata.ParseConfig(n.data)
	if err != nil {
		return n, nil, fmt.Errorf("znode %s: %w", s.c.path(p), err)
	}
	return n, values, nil
}

// CreatesOpenZnodes reports whether the znodes that AlterConfig creates are readable by everybody.
func (t *Tool) CreatesOpenZnodes() bool { return t.c.currentOwners() == nil }

// AlterConfig sets and deletes settings of an entity, such as a user or a broker. The check
// function receives all of the entity's settings before and after the change, and may refuse it. If
// a gregor controller is running, AlterConfig waits until it has applied the change.
func (t *Tool) AlterConfig(
	ctx context.Context, entity string, set map[string]string, remove []string, check func(before, after map[string]string) error,
) error {
	s, err := t.c.live(ctx)
	if err != nil {
		return err
	}
	announcement, closedBefore, err := s.announce(ctx,
		configChange{Version: changeVersion, Entity: entity, Set: set, Delete: remove}, check)
	if err != nil {
		return err
	}
	if err := s.awaitApplied(ctx, announcement); err != nil {
		return err
	}
	closedAfter, err := s.ownConfigs(ctx)
	if err != nil {
		return fmt.Errorf("the change is stored, but the controller may drop it: %w", err)
	}
	if closedAfter > closedBefore {
		return fmt.Errorf(
			"the change may have been dropped, because somebody opened the znodes below %s to everybody meanwhile; repeat the command",
			s.c.path(configsPath))
	}
	return nil
}

// SetScramCredential stores one SCRAM credential of a user in ZooKeeper. Unlike AlterConfig, it
// does not wait until a controller has applied the change.
func (t *Tool) SetScramCredential(ctx context.Context, r *metadata.UserScramCredentialRecord) error {
	change := configChange{
		Version: changeVersion,
		Entity:  "users/" + zkdata.EntityName(r.Name),
		Set:     map[string]string{zkdata.ScramNames[r.Mechanism]: zkdata.ScramRecordText(r)},
	}
	return t.c.inSession(ctx, func(s *session) error {
		_, _, err := s.announce(ctx, change, func(_, _ map[string]string) error { return nil })
		return err
	})
}

// changeVersion is the format version of Kafka 3.9's znodes below /config/changes.
const changeVersion = 2

// ownConfigs restores the restrictive ACLs of /config if somebody has replaced the znode or opened
// it to everybody. The tool must call it before writing a change, because the controller drops
// changes that were written while /config was unprotected. It returns the zxid at which the ACLs
// were last restored, or 0.
func (s *session) ownConfigs(ctx context.Context) (closingZxid int64, err error) {
	_, err = s.ownRoot(ctx, configsPath)
	if err == nil {
		closingZxid, err = s.keepConfigsClosed(ctx)
	}
	// Both errors are normal. A new cluster or a cluster of Apache Kafka has no /gregor, and an
	// operator may have given this tool access to /config alone.
	if errors.Is(err, errNoLog) || errors.Is(err, gozk.ErrNoAuth) {
		return 0, nil
	}
	return closingZxid, err
}

// announce writes the config znode of a user or a broker, and creates a change notification below
// /config/changes, in one atomic step. It returns the path of the notification. If /config has ever
// had wrong ACLs, closingZxid is the zxid at which they were last corrected; otherwise it is 0.
func (s *session) announce(
	ctx context.Context, change configChange, check func(before, after map[string]string) error,
) (announcement string, closingZxid int64, err error) {
	// If the cluster has migrated from ZooKeeper to KRaft, nobody would apply the change.
	if err := s.refuseMoved(ctx); err != nil {
		return "", 0, err
	}
	for range maxConflicts {
		closingZxid, err = s.ownConfigs(ctx)
		if err == nil {
			announcement, err = s.announceOnce(ctx, change, check)
		}
		if !isConflict(err) {
			break
		}
	}
	return announcement, closingZxid, err
}

func (s *session) announceOnce(
	ctx context.Context, change configChange, check func(before, after map[string]string) error,
) (string, error) {
	p := change.path()
	distrusted, err := s.findDistrusted(ctx, p)
	if err != nil {
		return "", err
	}
	var entityOp any
	if distrusted == "" {
		entityOp, err = s.prepareEntity(ctx, change, check)
	} else {
		// Do not write the config znode of this user or broker. Its ACL was wrong at some point, so
		// secrets are not safe there. The controller gets the whole change from the notification
		// below /config/changes instead.
		entityOp = s.check(markerPath(distrusted), anyVersion)
		err = checkWithoutZnode(change, check)
	}
	if err != nil {
		return "", err
	}
	if err := s.ensure(ctx, changesPath, nil); err != nil {
		return "", fmt.Errorf("znode %s: %w", s.c.path(changesPath), err)
	}
	data, _ := json.Marshal(change) // numbers and strings always encode
	results, err := s.try(ctx, ops{entityOp, s.create(changePrefix, data, gozk.FlagSequence)})
	if err != nil {
		return "", fmt.Errorf("znode %s: %w", s.c.path(p), err)
	}
	return strings.TrimPrefix(results[1].String, s.c.chroot), nil
}

// prepareEntity validates a change to the settings of a user or broker, and returns the ZooKeeper
// operation that writes the entity's config znode. If the cluster's znodes are protected, it first
// restricts the ACL of the existing znode.
func (s *session) prepareEntity(ctx context.Context, change configChange, check func(before, after map[string]string) error) (any, error) {
	p := change.path()
	n, before, err := s.readConfig(ctx, p)
	if err != nil {
		return nil, err
	}
	after := maps.Clone(before)
	change.applyTo(after)
	known := maps.Clone(after)
	maps.DeleteFunc(known, func(_, value string) bool { return value == withheld })
	if err := check(before, known); err != nil {
		return nil, err
	}
	if err := s.ensure(ctx, path.Dir(p), nil); err != nil {
		return nil, fmt.Errorf("znode %s: %w", s.c.path(path.Dir(p)), err)
	}
	if n.stat == nil {
		return s.create(p, zkdata.ConfigJSON(after), 0), nil
	}
	if owners := s.c.currentOwners(); owners != nil {
		if _, err := (&aclChange{s: s, ctx: ctx, owners: owners}).change(p); err != nil {
			return nil, fmt.Errorf("znode %s: %w", s.c.path(p), err)
		}
	}
	return s.set(p, zkdata.ConfigJSON(after), n.stat.Version), nil
}

// checkWithoutZnode validates a change when the current settings are unknown. It assumes that the
// settings to be deleted exist.
func checkWithoutZnode(change configChange, check func(before, after map[string]string) error) error {
	before := map[string]string{}
	for _, key := range change.Delete {
		before[key] = withheld
	}
	after := map[string]string{}
	change.applyTo(after)
	return check(before, after)
}

// awaitApplied waits until the controller confirms a config change, by deleting its notification
// znode below /config/changes. It returns early if no gregor controller is running.
func (s *session) awaitApplied(ctx context.Context, announcement string) error {
	if head, err := s.exists(ctx, headPath); err != nil || head == nil {
		return err
	}
	limit, cancel := context.WithTimeout(ctx, s.c.o.ConnectionTimeout)
	defer cancel()
	for {
		waiting, deleted, err := s.existsW(ctx, announcement)
		if err != nil || waiting == nil {
			return err
		}
		controller, resigned, err := s.existsW(ctx, controllerPath)
		if err != nil || controller == nil {
			return err
		}
		select {
		case <-deleted:
		case <-resigned:
		case <-limit.Done():
			return fmt.Errorf(
				"the change is stored in %s, but the controller has not applied it within %v; see its log",
				s.c.path(announcement), s.c.o.ConnectionTimeout)
		}
	}
}
