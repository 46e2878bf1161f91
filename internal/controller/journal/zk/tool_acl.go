package zk

import (
	"context"
	"errors"
	"fmt"

	gozk "github.com/go-zookeeper/zk"
)

// MissingPaths returns the znodes that every cluster needs and that are missing.
func (t *Tool) MissingPaths(ctx context.Context) (missing []string, err error) {
	err = t.c.inSession(ctx, func(s *session) error {
		missing = nil
		for _, p := range []string{adminPath, "/brokers", "/cluster", configsPath} {
			stat, err := s.exists(ctx, p)
			if err != nil {
				return fmt.Errorf("znode %s: %w", s.c.path(p), err)
			}
			if stat == nil {
				missing = append(missing, p)
			}
		}
		return nil
	})
	return missing, err
}

// maxWalks limits the passes over all znodes in walkUntilUnchanged.
const maxWalks = 5

// SetACLs sets the ACLs of the cluster's znodes. If protect is true, it secures them with this
// connection's user as their owner. Otherwise it opens them to everybody. It refuses if running
// brokers would be locked out, or would undo the change. It can be repeated after a failure.
func (t *Tool) SetACLs(ctx context.Context, protect bool) (ACLResult, error) {
	s, err := t.c.live(ctx)
	if err != nil {
		return ACLResult{}, err
	}
	c := &aclChange{s: s, ctx: ctx, replace: true}
	own, err := s.ownIDs(ctx)
	if err != nil {
		return c.ACLResult, err
	}
	running, err := s.readBrokers(ctx)
	if err != nil {
		return c.ACLResult, err
	}
	head, err := s.exists(ctx, headPath)
	if err != nil {
		return c.ACLResult, fmt.Errorf("znode %s: %w", s.c.path(headPath), err)
	}
	c.hasLog = head != nil
	if protect {
		err = c.protectByTool(running, own)
	} else {
		err = c.openByTool(running, own)
	}
	return c.ACLResult, err
}

func (c *aclChange) protectByTool(running runningBrokers, own []gozk.ACL) error {
	if why := running.obstacle(own); why != "" {
		return errors.New("nothing was changed, because brokers could be locked out: " + why)
	}
	c.owners = own
	if c.hasLog {
		st, err := c.s.readProtection(c.ctx)
		if err == nil {
			err = c.begin(st)
		}
		if err == nil {
			err = c.closeOrders(st)
		}
		// A controller reads the ACL for new znodes when it is elected, so force an election. This
		// is needed even if the znodes were already protected, because the ACL may now name other
		// users.
		if err == nil {
			err = c.s.deposeController(c.ctx)
		}
		if err != nil {
			return err
		}
	}
	if err := c.protectParent(); err != nil {
		return err
	}
	if err := c.walkUntilUnchanged(); err != nil || !c.hasLog {
		return err
	}
	return c.finish()
}

func (c *aclChange) openByTool(running runningBrokers, own []gozk.ACL) error {
	if with := running.withSetting(true); len(with) > 0 {
		return fmt.Errorf(
			"nothing was changed, because %s with zookeeper.set.acl=true and would protect the znodes again; set it to false, keep the login, and restart",
			brokersText(with, "runs", "run"))
	}
	if c.hasLog {
		if _, err := c.resumeClosing(); err != nil {
			return err
		}
		c.owners = nil
		if err := c.lockedError(); err != nil {
			return fmt.Errorf("no znode was opened, because an open cluster would carry out a stranger's requests: %w", err)
		}
		if _, err := c.change(ownPath); err != nil {
			return fmt.Errorf("znode %s: %w", c.s.c.path(ownPath), err)
		}
		if err := c.s.deposeController(c.ctx); err != nil {
			return err
		}
		if err := c.finish(); err != nil {
			return err
		}
	}
	if err := c.openParent(own); err != nil {
		return err
	}
	return c.walkUntilUnchanged()
}

// walkUntilUnchanged repeats walkAll until a pass changes nothing, to catch the znodes that brokers
// create during a pass.
func (c *aclChange) walkUntilUnchanged() error {
	for range maxWalks {
		before := c.Changed
		if err := c.walkAll(); err != nil || c.Changed == before {
			return err
		}
	}
	return errors.New(
		"somebody keeps creating znodes with other ACLs; see whether all brokers have the same zookeeper.set.acl, and try again")
}

// deposeController fences the active controller and forces an election, so that a changed ACL of
// /gregor takes effect.
//
// It raises the znode version of /controller_epoch, which every write of a controller checks.
// During an election, a controller reads that version before it reads the ACL. So any controller
// that can still write has read the new ACL, and creates its znodes with it.
func (s *session) deposeController(ctx context.Context) error {
	for {
		epoch, err := s.find(ctx, controllerEpochPath)
		if err != nil || epoch.stat == nil {
			return err
		}
		controller, err := s.exists(ctx, controllerPath)
		if err != nil {
			return err
		}
		o := ops{s.set(controllerEpochPath, epoch.data, epoch.stat.Version)}
		if controller != nil {
			o = append(o, s.delete(controllerPath, anyVersion))
		}
		_, err = s.try(ctx, o)
		if !errors.Is(err, gozk.ErrBadVersion) && !errors.Is(err, gozk.ErrNoNode) {
			return err
		}
	}
}

// ownIDs returns the identities under which this client is authenticated. It creates a temporary
// znode, and reads which identities ZooKeeper has put into its ACL.
func (s *session) ownIDs(ctx context.Context) ([]gozk.ACL, error) {
	p := "/cluster/tool-" + s.c.id
	_, err := ask(ctx, s, func() (string, error) { return s.conn.Create(s.c.path(p), nil, gozk.FlagEphemeral, creatorACL) })
	if err != nil && !errors.Is(err, gozk.ErrNodeExists) {
		return nil, fmt.Errorf("znode %s: %w", s.c.path("/cluster"), err)
	}
	found, err := s.getACL(ctx, p)
	if err != nil {
		return nil, fmt.Errorf("znode %s: %w", s.c.path(p), err)
	}
	if found.stat.EphemeralOwner != s.id() {
		return nil, fmt.Errorf("somebody has replaced the znode %s; try again", s.c.path(p))
	}
	_, err = s.removeTree(ctx, p)
	return found.acl, err
}
