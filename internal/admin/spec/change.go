package spec

import (
	"errors"
	"strings"

	"gregor/internal/config"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Place names an entry of a description, or one of its values.
type Place struct {
	Part Part `json:"part"`
	// Name is that of a topic, a group or a user, or an ACL or the entity of a quota in words.
	Name string `json:"name,omitempty"`
	// Key is a setting, a limit, a mechanism, [PartitionsKey] or [ReplicasKey].
	Key string `json:"key,omitempty"`
}

// These are the keys of a topic that are no settings.
const (
	PartitionsKey = "partitions"
	ReplicasKey   = "replicas"
)

// Resource names the entry, as in "topic orders".
func (p Place) Resource() string {
	switch p.Part {
	case Settings:
		return "the cluster"
	case ACLs:
		return "ACL " + p.Name
	case Quotas:
		return "quota of " + p.Name
	}
	return strings.TrimSuffix(string(p.Part), "s") + " " + quoteIfOdd(p.Name)
}

// String names the entry and the key.
func (p Place) String() string {
	switch {
	case p.Part == Settings:
		return "setting " + p.Key
	case p.Key == "":
		return p.Resource()
	}
	return p.Resource() + ": " + p.Key
}

// Action is what a change does.
type Action string

// These are the actions.
const (
	Create Action = "create"
	Alter  Action = "alter"
	Remove Action = "remove"
)

// Change is one difference between a cluster and a description.
type Change struct {
	Action Action `json:"action"`
	Place
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// Loss says how the change can remove records.
	Loss string `json:"data_loss,omitempty"`
	// Warning says what else follows from the change.
	Warning string `json:"warning,omitempty"`
	// Kept says why something that the description lacks is never removed.
	Kept string `json:"kept,omitempty"`
	// Refusal says why the change cannot be made.
	Refusal string `json:"refusal,omitempty"`
	// IsMistake means that the reason for the refusal is in the description, not in the cluster.
	IsMistake bool `json:"-"`
	IsDone    bool `json:"done"`

	// The entry that is wanted, or else the one that is removed.
	topic *Topic
	acl   *ACL
	quota *Quota
	user  *User
	// isLate puts a change of a topic after those of the cluster's settings, and a permission or a
	// new user after the changes on the cluster that limit it.
	isLate bool
	// isEarly puts the removal of a permission on the cluster before the late users.
	isEarly bool
	// isNewUser is set for the credentials of a user who has had none.
	isNewUser bool
	// hasExisted is set if a topic that was to be created was there already.
	hasExisted bool
	// err is the cluster's last answer.
	err error
}

// LacksBrokers reports whether the change is refused because too few brokers run.
func (c *Change) LacksBrokers() bool { return errors.Is(c.err, kerr.InvalidReplicationFactor) }

// LiftsProtection reports whether the change ends a topic's deletion.protection.
func (c *Change) LiftsProtection() bool {
	return c.Part == Topics && c.Key == config.DeletionProtectionKey && config.IsTrue(c.From)
}
