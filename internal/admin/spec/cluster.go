package spec

// Cluster is the description of a cluster. Backups store it as JSON, so the names of the fields are
// part of their format.
type Cluster struct {
	// Settings are the dynamic defaults of all brokers.
	Settings map[string]string `json:"settings,omitempty"`
	Topics   []Topic           `json:"topics,omitempty"`
	Groups   []Group           `json:"groups,omitempty"`
	ACLs     []ACL             `json:"acls,omitempty"`
	Quotas   []Quota           `json:"quotas,omitempty"`
	Users    []User            `json:"users,omitempty"`
}

// Topic describes a topic.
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

// ACL is one binding, in the words of kafka-acls.sh.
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

// User is a user of SCRAM.
type User struct {
	Name string `json:"name"`
	// Iterations has an entry for each mechanism, such as SCRAM-SHA-256.
	Iterations map[string]int32 `json:"iterations"`
}
