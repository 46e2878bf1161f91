package spec

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func binding(permission, principal, operation, resource, name string) ACL {
	return ACL{
		Principal: principal, Host: "*", Operation: operation, Permission: permission, Resource: resource, Pattern: "LITERAL", Name: name,
	}
}

func TestPruningKeepsWhatTheClusterNeeds(t *testing.T) {
	scram := map[string]int32{"SCRAM-SHA-512": 4096}
	has := &Reading{Cluster: Cluster{
		Settings: settingsOf("min.insync.replicas=2 num.io.threads=9"),
		Topics: []Topic{
			{Name: "_schemas"}, {Name: "audit"}, {Name: "copy"}, {Name: "old"},
			{Name: "stays", Settings: settingsOf("deletion.protection=true segment.ms=5")},
		},
		ACLs: []ACL{
			binding("ALLOW", "User:a", "READ", "TOPIC", "copy"), binding("ALLOW", "User:a", "READ", "GROUP", "g"),
			binding("ALLOW", "User:a", "READ", "TOPIC", "old"), binding("ALLOW", "User:me", "ALTER", "CLUSTER", "kafka-cluster"),
			binding("ALLOW", "User:b", "CLUSTER_ACTION", "CLUSTER", "kafka-cluster"),
		},
		Users: []User{{Name: "a", Iterations: scram}, {Name: "broker", Iterations: scram}, {Name: "me", Iterations: scram}},
	}}
	wanted := &Cluster{Settings: map[string]string{}, Topics: []Topic{{Name: "stays"}}, ACLs: []ACL{}, Users: []User{}}
	removed := []string{"setting num.io.threads", "topic stays: segment.ms", "topic old", "ACL allow User:a READ on topic old"}
	for file, want := range map[string][]string{
		"audit.log.topic=audit super.users=User:x;User:broker":        append(removed, "user a: SCRAM-SHA-512"),
		"audit.log.topic=audit " + brokersLoginKey + "=SCRAM-SHA-512": removed,
	} {
		k := keeper{
			has: has, caller: "me", ownTopics: map[string]bool{}, needed: map[string]bool{},
			mirrored: map[string]bool{"copy": true}, hasMirror: true,
		}
		k.learnSettings([]layers{{kmsg.ConfigSourceStaticBrokerConfig: settingsOf(file)}})
		var got []string
		for _, c := range compare(has, wanted) {
			if k.reason(c) == "" {
				got = append(got, c.Place.String())
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with %s, pruning removes %q, want %q", file, got, want)
		}
	}
}

func TestDenialsComeFirstAndTheClustersACLsShareTheLastRequest(t *testing.T) {
	wanted := []ACL{
		binding("ALLOW", "User:a", "ALTER", "CLUSTER", "kafka-cluster"), binding("ALLOW", "User:*", "READ", "TOPIC", "t"),
		binding("DENY", "User:b", "ALL", "CLUSTER", "kafka-cluster"), binding("DENY", "User:b", "READ", "TOPIC", "t"),
	}
	changes := compare(&Reading{}, &Cluster{ACLs: wanted})
	var got [][]ACL
	for _, st := range steps() {
		for _, batch := range st.batches(changes) {
			var request []ACL
			for _, u := range batch {
				request = append(request, *u[0].acl)
			}
			got = append(got, request)
		}
	}
	if want := [][]ACL{{wanted[3]}, {wanted[1]}, {wanted[2], wanted[0]}}; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got the requests %v, want %v", got, want)
	}
}

func TestNobodyGainsAccessHalfway(t *testing.T) {
	cluster := func(permission, principal, operation string) ACL {
		return binding(permission, principal, operation, "CLUSTER", "kafka-cluster")
	}
	has := &Reading{Cluster: Cluster{ACLs: []ACL{cluster("DENY", "User:x", "CREATE"), cluster("ALLOW", "User:x", "CREATE")}}}
	changes := compare(has, &Cluster{
		Users: []User{{Name: "a"}, {Name: "b"}},
		ACLs: []ACL{
			binding("DENY", "User:a", "READ", "TOPIC", "t"), cluster("ALLOW", "User:*", "CREATE"), cluster("DENY", "User:b", "CREATE"),
		},
	})
	got := requestsOf(changes)
	want := []string{
		"deny User:a READ on topic t", "a", "deny User:b CREATE on cluster", "allow User:* CREATE on cluster", "b",
		"allow User:x CREATE on cluster, deny User:x CREATE on cluster",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the requests %q, want %q", got, want)
	}
}

func TestANewUserNeverHasAPermissionThatIsPruned(t *testing.T) {
	has := &Reading{Cluster: Cluster{
		Users: []User{{Name: "gone", Iterations: map[string]int32{"SCRAM-SHA-512": 4096}}},
		ACLs: []ACL{
			binding("ALLOW", "User:*", "READ", "TOPIC", "t"), binding("ALLOW", "User:b", "ALTER", "CLUSTER", "kafka-cluster"),
			binding("ALLOW", "User:x", "CREATE", "CLUSTER", "kafka-cluster"),
		},
	}}
	changes := compare(has, &Cluster{
		Users: []User{{Name: "a"}, {Name: "b"}}, ACLs: []ACL{binding("ALLOW", "User:*", "READ", "TOPIC", "u")},
	})
	delayAfterRemovals(changes)
	got := requestsOf(changes)
	want := []string{
		"gone", "allow User:* READ on topic u", "allow User:* READ on topic t", "a", "allow User:b ALTER on cluster", "b",
		"allow User:x CREATE on cluster",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the requests %q, want %q", got, want)
	}
}

// requestsOf returns the names of the changes in each request, in the order of the requests.
func requestsOf(changes []*Change) (requests []string) {
	for _, st := range steps() {
		for _, batch := range st.batches(changes) {
			var names []string
			for _, u := range batch {
				names = append(names, u[0].Name)
			}
			requests = append(requests, strings.Join(names, ", "))
		}
	}
	return requests
}
