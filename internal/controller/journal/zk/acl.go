package zk

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"gregor/internal/base/health"

	gozk "github.com/go-zookeeper/zk"
)

// The znodes of a cluster are either all open to everybody or all protected. A new znode is
// protected if /gregor is, regardless of zookeeper.set.acl on the broker that creates it. Otherwise
// two things could go wrong during a rolling restart that changes zookeeper.set.acl:
//   - A controller with the value true would write a metadata log that other brokers cannot read.
//   - A controller with the value false would write the users' credentials into open znodes.
//
// The exception is a broker's registration znode, which follows the broker's own zookeeper.set.acl.
// Its ACL therefore shows whether the broker has enabled the setting, and under which identities
// the broker is authenticated.

var (
	// openACL allows everybody to read and change a znode.
	openACL = gozk.WorldACL(gozk.PermAll)
	// creatorACL grants all permissions to the client that sends it. ZooKeeper replaces it with
	// entries for that client's SASL user and TLS certificate.
	creatorACL = gozk.AuthACL(gozk.PermAll)
)

// secretPaths are the prefixes of the znodes that may contain passwords, and that only brokers may
// read. Apache Kafka also hides the first three (ZkData.SensitiveRootPaths).
var secretPaths = []string{usersPath, brokerConfigsPath, "/delegation_token/tokens", changePrefix, ownPath}

// openPath stays writable by everybody even if the other znodes have ACLs, because old consumers
// write to it directly.
const openPath = "/consumers"

// publicPermsFor returns the permissions that everybody has on the znode p in a protected cluster.
func publicPermsFor(p string) int32 {
	if slices.ContainsFunc(secretPaths, func(secret string) bool { return strings.HasPrefix(p, secret) }) {
		return 0
	}
	return gozk.PermRead
}

// aclFor returns the ACL for the znode p. owners are the identities that get full access; if owners
// is nil, everybody does.
func aclFor(p string, owners []gozk.ACL) []gozk.ACL {
	if owners == nil || p == openPath {
		return openACL
	}
	if publicPermsFor(p) == 0 {
		return owners
	}
	return slices.Concat(owners, gozk.WorldACL(gozk.PermRead))
}

// acl returns the ACL for creating the znode p. The caller must hold a read lock on c.creating
// until the znode is created, so that the ACL cannot change in the meantime.
func (c *Client) acl(p string) []gozk.ACL {
	if path.Dir(p) == brokerIDsPath {
		return aclFor(p, c.o.configuredOwners())
	}
	return aclFor(p, c.owners)
}

// configuredOwners returns the ACL that gives this client full access if zookeeper.set.acl is true.
// Otherwise it returns nil, which leaves znodes open to everybody.
func (o *Options) configuredOwners() []gozk.ACL {
	if o.OwnZnodes {
		return creatorACL
	}
	return nil
}

func (c *Client) currentOwners() []gozk.ACL {
	c.creating.RLock()
	defer c.creating.RUnlock()
	return c.owners
}

// setOwners changes the ACL of new znodes. When setOwners returns, no request with the previous ACL
// is in flight.
func (c *Client) setOwners(owners []gozk.ACL) {
	if slices.Equal(owners, c.currentOwners()) {
		return
	}
	c.creating.Lock()
	defer c.creating.Unlock()
	c.owners = owners
}

func isEverybody(a gozk.ACL) bool {
	return a.Scheme == "world" || a.Scheme == "ip" && strings.HasSuffix(a.ID, "/0")
}

// publicPerms returns the permissions that an ACL gives to everybody.
func publicPerms(acl []gozk.ACL) (perms int32) {
	for _, a := range acl {
		if isEverybody(a) {
			perms |= a.Perms
		}
	}
	return perms
}

// isOpen reports whether everybody may change a znode or its children.
func isOpen(acl []gozk.ACL) bool { return publicPerms(acl)&^gozk.PermRead != 0 }

// ownersOf returns the entries of an ACL that name a specific identity, or nil if everybody may
// change the znode.
func ownersOf(acl []gozk.ACL) []gozk.ACL {
	owners := slices.DeleteFunc(slices.Clone(acl), isEverybody)
	if len(owners) == 0 || isOpen(acl) {
		return nil
	}
	return owners
}

// sameACL reports whether two ACLs have the same entries, in any order.
func sameACL(a, b []gozk.ACL) bool { return containsAll(a, b) && containsAll(b, a) }

func containsAll(all, some []gozk.ACL) bool {
	return !slices.ContainsFunc(some, func(a gozk.ACL) bool { return !slices.Contains(all, a) })
}

// idsText formats the identities of an ACL as scheme:id, the notation of zookeeper-shell.
func idsText(acl []gozk.ACL) string {
	var ids []string
	for _, a := range acl {
		id := a.ID
		if a.Scheme == "digest" {
			id, _, _ = strings.Cut(id, ":") // the rest is the hash of a password
		}
		ids = append(ids, a.Scheme+":"+id)
	}
	return strings.Join(ids, " and ")
}

// access is the result of getACL.
type access struct {
	acl  []gozk.ACL
	stat *gozk.Stat
}

func (s *session) getACL(ctx context.Context, p string) (access, error) {
	return ask(ctx, s, func() (a access, err error) {
		a.acl, a.stat, err = s.conn.GetACL(s.c.path(p))
		return a, err
	})
}

func (s *session) setACL(ctx context.Context, p string, acl []gozk.ACL) (*gozk.Stat, error) {
	return ask(ctx, s, func() (*gozk.Stat, error) { return s.conn.SetACL(s.c.path(p), acl, anyVersion) })
}

// readOwners reads which identities have full access to the cluster's znodes, and uses them in the
// ACL of new znodes from now on. An unauthenticated client always creates znodes that everybody may
// change.
func (s *session) readOwners(ctx context.Context) error {
	if !s.c.o.Identified && !s.c.o.OwnZnodes {
		return nil
	}
	owners, err := s.findOwners(ctx)
	if err == nil {
		s.c.setOwners(owners)
	}
	return err
}

// findOwners returns the identities that currently have full access to the cluster's znodes, or nil
// if everybody has.
func (s *session) findOwners(ctx context.Context) ([]gozk.ACL, error) {
	o := &s.c.o
	found, err := s.getACL(ctx, ownPath)
	if errors.Is(err, gozk.ErrNoNode) && !o.OwnZnodes {
		// ZooKeeper has no metadata log yet, so the cluster is new. kafka-configs may already have
		// created users, and protected their znodes with an ACL. Give the log the same protection,
		// because the users' credentials will be copied into it.
		found, err = s.getACL(ctx, usersPath)
	}
	switch {
	case err == nil:
		return s.withKnownSchemes(ctx, ownersOf(found.acl))
	// A later request that needs the znode will report this error.
	case errors.Is(err, gozk.ErrNoNode), errors.Is(err, gozk.ErrNoAuth):
		return o.configuredOwners(), nil
	}
	return nil, fmt.Errorf("cannot read the ACL of %s: %w", s.c.path(ownPath), err)
}

// withKnownSchemes removes the owners whose authentication scheme ZooKeeper no longer accepts in an
// ACL. For example, the brokers may have had both a login and a certificate, while the server now
// supports only logins.
//
// Each owner is probed with a multi that creates the same znode twice. Such a multi always fails
// and changes nothing, but ZooKeeper validates the ACL first.
func (s *session) withKnownSchemes(ctx context.Context, owners []gozk.ACL) (known []gozk.ACL, err error) {
	if len(owners) < 2 {
		return owners, nil
	}
	for _, owner := range owners {
		create := &gozk.CreateRequest{Path: s.c.path(ownPath), Acl: []gozk.ACL{owner}}
		_, err := ask(ctx, s, func() ([]gozk.MultiResponse, error) { return s.conn.Multi(create, create) })
		if !answered(err) {
			return nil, err
		}
		if !errors.Is(err, gozk.ErrInvalidACL) {
			known = append(known, owner)
		}
	}
	if known == nil {
		return owners, nil // returning nil would make new znodes open to everybody
	}
	return known, nil
}

// Protected reports whether the metadata log in ZooKeeper has an ACL that restricts who may change
// it.
func (c *Client) Protected(ctx context.Context) (protected bool, err error) {
	err = c.inSession(ctx, func(s *session) error {
		found, err := s.getACL(ctx, ownPath)
		protected = ownersOf(found.acl) != nil
		return err
	})
	return protected, err
}

// checkEnforcement verifies that this client is authenticated, and warns if ZooKeeper does not
// enforce ACLs. It sends a multi that creates a read-only znode, and then writes it with a wrong
// version. The multi always fails, so nothing is created. ZooKeeper checks the ACL before the
// version, so the error shows whether ACLs are enforced.
func (s *session) checkEnforcement(ctx context.Context) error {
	p := ownPath + "/check-" + s.c.id
	_, err := ask(ctx, s, func() ([]gozk.MultiResponse, error) {
		return s.conn.Multi(&gozk.CreateRequest{Path: s.c.path(p), Acl: gozk.AuthACL(gozk.PermRead)}, s.set(p, nil, 1))
	})
	switch {
	case errors.Is(err, gozk.ErrNoAuth):
		return nil
	case errors.Is(err, gozk.ErrBadVersion):
		s.c.o.Problems.Set(health.DoubtfulSetting, protectTask,
			"ZooKeeper does not apply ACLs to this broker: it has skipACL=yes, or the broker is a super user there")
		s.c.log.Warn(
			"ZooKeeper does not apply ACLs to this broker; if it has skipACL=yes, zookeeper.set.acl=true protects nothing until that is removed; " +
				"if this broker is a super user of ZooKeeper, nothing is wrong")
		return nil
	}
	return fmt.Errorf("zookeeper.set.acl=true: %w", err)
}
