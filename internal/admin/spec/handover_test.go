package spec

import (
	"slices"
	"testing"
)

func onCluster(permission, principal, operation string) ACL {
	return binding(permission, principal, operation, "CLUSTER", "kafka-cluster")
}

func TestOnlyAPossibleAdministratorIsCreatedBeforeTheACLsOnTheCluster(t *testing.T) {
	has := &Reading{Cluster: Cluster{ACLs: []ACL{onCluster("ALLOW", "User:*", "CREATE"), onCluster("ALLOW", "User:was", "ALTER")}}}
	users := []User{{Name: "denied"}, {Name: "new"}, {Name: "plain"}, {Name: "was"}}
	for denied, want := range map[string]string{"User:old": "new", "User:*": "denied, new, plain, was"} {
		changes := compare(has, &Cluster{Users: users, ACLs: []ACL{
			onCluster("DENY", denied, "ALTER"), onCluster("ALLOW", "User:new", "ALL"), onCluster("DENY", "User:new", "CLUSTER_ACTION"),
			onCluster("ALLOW", "User:denied", "ALL"), onCluster("DENY", "User:denied", "ALTER"),
		}})
		delayAfterRemovals(changes)
		prepareHandover(has, changes, "old")
		if got := requestsOf(changes); got[0] != want {
			t.Errorf("with a denial for %s, got the requests %q, want %q first", denied, got, want)
		}
	}
}

func TestAMovedDenialOfAlterIsRefusedOnlyIfItMayHitTheCaller(t *testing.T) {
	has := &Reading{Cluster: Cluster{ACLs: []ACL{onCluster("ALLOW", "User:*", "ALL"), onCluster("DENY", "User:new", "ALTER")}}}
	for caller, want := range map[string]bool{"old": true, "": true, "other": false} {
		changes := compare(has, &Cluster{ACLs: []ACL{has.ACLs[0], onCluster("DENY", "User:old", "ALTER")}})
		prepareHandover(has, changes, caller)
		if got := slices.ContainsFunc(changes, func(c *Change) bool { return c.Refusal != "" }); got != want {
			t.Errorf("for the caller %q, refused: %v, want %v", caller, got, want)
		}
	}
}
