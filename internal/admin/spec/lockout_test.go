package spec

import (
	"slices"
	"testing"
)

func TestPruningRefusesToLockOutACallerWhoseNameIsUnknown(t *testing.T) {
	administrator := func(name string) ACL { return binding("ALLOW", name, "ALTER", "CLUSTER", "kafka-cluster") }
	has := &Reading{Cluster: Cluster{ACLs: []ACL{
		administrator("User:CN=ci"), binding("ALLOW", "User:CN=ci", "DESCRIBE", "TOPIC", "*"),
		binding("ALLOW", "User:CN=ci", "READ", "TOPIC", "t"),
		administrator("User:root"), binding("ALLOW", "User:shop", "DESCRIBE", "TOPIC", "*"),
	}}}
	wanted := &Cluster{Topics: []Topic{}, ACLs: []ACL{}}
	removals := compare(has, wanted)
	k := keeper{has: has, superUsers: []string{"User:root"}}
	k.refuseLockout(wanted, removals)
	var got []ACL
	for _, c := range removals {
		if c.Refusal != "" {
			got = append(got, *c.acl)
		}
	}
	if want := has.ACLs[:2]; !slices.Equal(got, want) {
		t.Errorf("the refused removals are %v, want %v", got, want)
	}
}
