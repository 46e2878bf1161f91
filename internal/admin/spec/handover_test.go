package spec

import (
	"slices"
	"strings"
	"testing"
)

func onCluster(permission, principal, operation string) ACL {
	return binding(permission, principal, operation, "CLUSTER", "kafka-cluster")
}

func TestOnlyAPossibleAdministratorIsCreatedBeforeTheACLsOnTheCluster(t *testing.T) {
	pruned := []ACL{onCluster("ALLOW", "User:*", "CREATE"), onCluster("ALLOW", "User:was", "ALTER")}
	limits := []ACL{onCluster("DENY", "User:*", "CLUSTER_ACTION"), onCluster("ALLOW", "User:denied", "ALL"),
		onCluster("DENY", "User:denied", "ALTER")}
	successor := []ACL{onCluster("ALLOW", "User:new", "ALL")}
	const all = "denied, new, plain, was"
	for name, c := range map[string]struct {
		has, added []ACL
		superUsers []string
		want       string
	}{
		"by an ACL":                  {pruned, successor, nil, "new"},
		"a super user":               {pruned, nil, []string{"User:plain"}, "plain"},
		"hidden super users":         {pruned, nil, nil, all},
		"the first ACLs":             {nil, nil, nil, all},
		"the caller is a super user": {pruned[:1], nil, nil, ""},
	} {
		h := handover{has: &Reading{Cluster: Cluster{ACLs: c.has}}, superUsers: c.superUsers}
		h.changes = compare(h.has, &Cluster{
			Users: []User{{Name: "denied"}, {Name: "new"}, {Name: "plain"}, {Name: "was"}}, ACLs: slices.Concat(limits, c.added),
		})
		delayAfterRemovals(h.changes)
		h.createSuccessorsFirst()
		got := requestsOf(h.changes)
		firstACL := slices.IndexFunc(got, func(request string) bool { return strings.Contains(request, " on cluster") })
		if early := strings.Join(got[:firstACL], ", "); early != c.want {
			t.Errorf("%s: got the requests %q, want %q first", name, got, c.want)
		}
	}
}

func TestAMovedDenialOfAlterIsRefusedOnlyIfItMayHitTheCaller(t *testing.T) {
	has := &Reading{Cluster: Cluster{ACLs: []ACL{onCluster("ALLOW", "User:*", "ALL"), onCluster("DENY", "User:next", "ALTER")}}}
	for _, c := range []struct {
		caller, denied string
		isRefused      bool
	}{{"old", "old", true}, {"", "old", true}, {"other", "old", false}, {"super", "super", false}, {"", "new", false}} {
		h := handover{has: has, caller: c.caller, superUsers: []string{"User:super"}}
		h.changes = compare(has, &Cluster{
			Users: []User{{Name: "new"}}, ACLs: []ACL{has.ACLs[0], onCluster("DENY", "User:"+c.denied, "ALTER")},
		})
		h.refuseMovedDenials()
		if got := slices.ContainsFunc(h.changes, func(c *Change) bool { return c.Part == ACLs && c.Refusal != "" }); got != c.isRefused {
			t.Errorf("%+v: refused: %v", c, got)
		}
	}
}
