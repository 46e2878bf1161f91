package spec

import (
	"fmt"
	"slices"

	"gregor/internal/base/lists"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The request that creates ACLs on the cluster may take Alter from the caller, and then the cluster
// refuses all later steps. So whoever administers the cluster in the end must be able to do that
// right after this request.

// prepareHandover keeps a plan from ending without an administrator. The caller is "" if its name
// is unknown.
func prepareHandover(has *Reading, changes []*Change, caller string) {
	final := finalAlterACLs(has, changes)
	denials := lists.Filter(changes, (*Change).deniesAlter)
	// After such a denial only super users are left, and any new user may be one.
	deniesAll := slices.ContainsFunc(denials, func(c *Change) bool { return c.acl.Principal == "User:*" })
	for _, c := range changes {
		// A user who can change ACLs gains nothing from being created early.
		if c.isNewUser && (deniesAll || administers(final, "User:"+c.Name)) {
			c.isLate = false
		}
	}
	freesSuccessor := func(c *Change) bool {
		return c.Part == ACLs && c.Action == Remove && c.acl.denies() && c.acl.decidesAlter() && administers(final, c.acl.Principal)
	}
	at := slices.IndexFunc(changes, freesSuccessor)
	if at < 0 {
		return
	}
	for _, denial := range denials {
		if caller == "" || denial.acl.isFor("User:"+caller) {
			denial.Refusal = fmt.Sprintf("it may stop this command while %s is still denied Alter, so this takes two applies: "+
				"first without this denial, then with it", quoteIfOdd(changes[at].acl.Principal))
		}
	}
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

func (a ACL) decidesAlter() bool { return a.isOnCluster() && a.includes(kmsg.ACLOperationAlter) }

// deniesAlter reports whether the change creates a denial of Alter on the cluster.
func (c *Change) deniesAlter() bool {
	return c.Part == ACLs && c.Action == Create && c.acl.denies() && c.acl.decidesAlter()
}
