package spec

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Cluster is the description of a cluster. Backups store it as JSON, so the names of the fields are
// part of their format.
//
// In the description that a cluster shall match, a nil field says nothing about that part of the
// cluster, while an empty one says that the part has no entries.
type Cluster struct {
	// Settings are the dynamic defaults of all brokers.
	Settings map[string]string `json:"settings,omitempty"`
	Topics   []Topic           `json:"topics,omitempty"`
	Groups   []Group           `json:"groups,omitempty"`
	ACLs     []ACL             `json:"acls,omitempty"`
	Quotas   []Quota           `json:"quotas,omitempty"`
	Users    []User            `json:"users,omitempty"`
}

// Topic describes a topic. A wish for 0 partitions or replicas leaves that number to the cluster.
type Topic struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
	Replicas   int16  `json:"replicas"`
	// Settings are those that the topic has itself.
	Settings map[string]string `json:"settings,omitempty"`
}

// Group has the settings of a group of any kind.
type Group struct {
	Name     string            `json:"name"`
	Settings map[string]string `json:"settings,omitempty"`
}

// ACL is one binding, in the words that kafka-acls.sh prints: READ, ALLOW, TOPIC, LITERAL.
type ACL struct {
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  string `json:"operation"`
	Permission string `json:"permission"`
	Resource   string `json:"resource"`
	Pattern    string `json:"pattern"`
	Name       string `json:"name"`
}

// Quota has the limits of one entity.
type Quota struct {
	// Entity maps "user", "client-id" or "ip" to a name, or to nil for the default.
	Entity map[string]*string `json:"entity"`
	Limits map[string]float64 `json:"limits"`
}

// String names the entity, as in "client-id=app, user=<default>". Different entities have different
// names.
func (q Quota) String() string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(q.Entity)) {
		name := "<default>"
		if q.Entity[kind] != nil {
			name = quoteIfOdd(*q.Entity[kind])
		}
		parts = append(parts, kind+"="+name)
	}
	return strings.Join(parts, ", ")
}

// quoteIfOdd quotes a name that could be mistaken for the words around it.
func quoteIfOdd(name string) string {
	quoted := strconv.Quote(name)
	if name == "" || len(quoted) > len(name)+2 || strings.ContainsAny(name, " ,<") {
		return quoted
	}
	return name
}

// User is a user of SCRAM.
type User struct {
	Name string `json:"name"`
	// Iterations has an entry for each mechanism, such as SCRAM-SHA-256.
	// A wish for 0 iterations accepts any number.
	Iterations map[string]int32 `json:"iterations"`
	// Password is empty unless a file says where it is. No cluster reveals it.
	Password string `json:"-"`
}
