package spec

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/config"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The request that creates ACLs on the cluster may take Alter from the caller, and then the cluster
// refuses all later steps. So whoever administers the cluster in the end must be able to do that
// right after this request.

// handover keeps a plan from ending without an administrator.
type handover struct {
	has     *Reading
	changes []*Change
	caller  string // caller is "" if its name is unknown.
	// superUsers is empty if there are none, and also if the brokers do not name them.
	superUsers []string
}

func (s *session) prepareHandover(ctx context.Context, h handover) error {
	if !slices.ContainsFunc(h.changes, func(c *Change) bool { return c.Part == ACLs && c.Action == Create && c.acl.isOnCluster() }) {
		return nil
	}
	brokers, err := s.brokerSettings(ctx, h.has.brokers, superUsersKey)
	if err != nil {
		return err
	}
	h.superUsers = superUsersOf(brokers)
	h.createSuccessorsFirst()
	h.refuseMovedDenials()
	return nil
}

// superUsersOf returns the principals that any broker names in super.users.
func superUsersOf(brokers []layers) (principals []string) {
	for _, b := range brokers {
		principals = append(principals, config.SplitPrincipals(b.value(superUsersKey, nil))...)
	}
	return principals
}

// createSuccessorsFirst lets no new administrator wait for the ACLs on the cluster. A user who can
// change ACLs gains nothing from being created early.
func (h handover) createSuccessorsFirst() {
	final := finalAlterACLs(h.has, h.changes)
	// If the cluster has ACLs and none gives Alter, the caller is a super user, and stays one.
	mayRelyOnACLs := hasAdministrator(finalAlterACLs(h.has, nil)) || !slices.ContainsFunc(h.has.ACLs, ACL.isOnCluster)
	// If the plan leaves the cluster to super users who are not named, any new user may be one.
	anyMayBe := len(h.superUsers) == 0 && mayRelyOnACLs && !hasAdministrator(final)
	for _, c := range h.changes {
		principal := "User:" + c.Name
		if c.isNewUser && (anyMayBe || slices.Contains(h.superUsers, principal) || administers(final, principal)) {
			c.isLate = false
		}
	}
}

// refuseMovedDenials refuses to deny Alter to the caller while its successor is still denied.
func (h handover) refuseMovedDenials() {
	final := finalAlterACLs(h.has, h.changes)
	at := slices.IndexFunc(h.changes, func(c *Change) bool {
		return c.Part == ACLs && c.Action == Remove && c.acl.denies() && c.acl.decidesAlter() && administers(final, c.acl.Principal)
	})
	if at < 0 {
		return
	}
	for _, c := range h.changes {
		if c.Part == ACLs && c.Action == Create && c.acl.denies() && c.acl.decidesAlter() && h.mayBindCaller(*c.acl) {
			c.Refusal = fmt.Sprintf("it may stop this command while %s is still denied Alter, so this takes two applies: "+
				"first without this denial, then with it", quoteIfOdd(h.changes[at].acl.Principal))
		}
	}
}

func (h handover) mayBindCaller(a ACL) bool {
	if h.caller != "" {
		return a.isFor("User:"+h.caller) && !slices.Contains(h.superUsers, "User:"+h.caller)
	}
	return !slices.ContainsFunc(h.changes, func(c *Change) bool { return c.isNewUser && a.Principal == "User:"+c.Name })
}

// finalAlterACLs returns the ACLs that decide who has Alter on the cluster after the changes.
func finalAlterACLs(has *Reading, changes []*Change) []ACL {
	final := lists.Filter(has.ACLs, ACL.decidesAlter)
	for _, c := range changes {
		switch {
		case c.Part != ACLs || !c.acl.decidesAlter():
		case c.Action == Create:
			final = append(final, *c.acl)
		case c.Action == Remove:
			final = lists.Filter(final, func(a ACL) bool { return a != *c.acl })
		}
	}
	return final
}

// administers reports whether such ACLs give a principal Alter, from at least one host.
func administers(acls []ACL, principal string) bool {
	return slices.ContainsFunc(acls, func(permission ACL) bool {
		cancels := func(a ACL) bool {
			return a.denies() && a.isFor(principal) && (a.Host == "*" || a.Host == permission.Host)
		}
		return !permission.denies() && permission.isFor(principal) && !slices.ContainsFunc(acls, cancels)
	})
}

func hasAdministrator(acls []ACL) bool {
	return slices.ContainsFunc(acls, func(a ACL) bool { return administers(acls, a.Principal) })
}

func (a ACL) decidesAlter() bool { return a.isOnCluster() && a.includes(kmsg.ACLOperationAlter) }
