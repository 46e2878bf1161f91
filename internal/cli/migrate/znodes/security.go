package znodes

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"strings"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var scramMechanisms = map[string]int8{"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}

// scram converts a credential: salt=...,stored_key=...,server_key=...,iterations=N.
func (c *conversion) scram(path, user, mechanism, text string) {
	r, err := zkdata.ParseScramCredential(user, scramMechanisms[mechanism], text)
	if err != nil {
		c.problem(path, "%v", err)
		return
	}
	c.add(path, r)
}

func (c *conversion) acls() {
	for _, name := range c.below("/kafka-acl") {
		c.resourceACLs("/kafka-acl/"+name, "literal/"+name)
	}
	for _, name := range c.below("/kafka-acl-extended") {
		c.resourceACLs("/kafka-acl-extended/"+name, name)
	}
}

// resourceACLs converts the ACLs in the znode at path. The resource argument has the form
// PATTERN/TYPE/NAME, where NAME may contain slashes.
func (c *conversion) resourceACLs(path, resource string) {
	parts := strings.SplitN(resource, "/", 3)
	data := c.znodes[path].Data
	if len(parts) < 3 || len(data) == 0 {
		return
	}
	if !json.Valid(data) && strings.Contains(string(data), `\`) {
		c.problem(path,
			"a release before 1.1 may have written these ACLs; add one to the resource with kafka-acls and remove it, which writes all as valid JSON")
		return
	}
	var v struct {
		ACLs []struct{ Principal, PermissionType, Operation, Host string }
	}
	if !c.decode(path, 1, &v) {
		return
	}
	// Parse errors can be ignored: an unknown name yields 0 and "any" yields 1, and the switch
	// below rejects both.
	pattern, _ := kmsg.ParseACLResourcePatternType(parts[0])
	kind, _ := kmsg.ParseACLResourceType(parts[1])
	for _, a := range v.ACLs {
		operation, _ := kmsg.ParseACLOperation(a.Operation)
		permission, _ := kmsg.ParseACLPermissionType(a.PermissionType)
		switch {
		case pattern < kmsg.ACLResourcePatternTypeLiteral || kind <= kmsg.ACLResourceTypeAny ||
			operation <= kmsg.ACLOperationAny || permission <= kmsg.ACLPermissionTypeAny ||
			!strings.Contains(a.Principal, ":") || a.Host == "":
			c.problem(path, "the ACL %v is invalid; correct it with zookeeper-shell", a)
		case strings.Contains(a.Host, "/"):
			c.problem(path,
				"the host of the ACL %v matches nobody in Apache Kafka 3, and would be a range of addresses in gregor; remove it with kafka-acls",
				a)
		default:
			r := &metadata.AccessControlEntryRecord{ResourceType: int8(kind), ResourceName: parts[2], PatternType: int8(pattern),
				Principal: a.Principal, Host: a.Host, Operation: int8(operation), PermissionType: int8(permission)}
			// Derive the id from the content, so that duplicate ACLs are merged.
			sum := sha256.Sum256(r.AppendTo(nil, 0))
			r.ID = metadata.UUID(sum[:16])
			c.add(path, r)
		}
	}
}

// tokens converts delegation tokens. Their HMAC is not stored: it follows from the id and the
// brokers' secret.
func (c *conversion) tokens() {
	for _, id := range c.below("/delegation_token/tokens") {
		path := "/delegation_token/tokens/" + id
		var t struct {
			Owner, TokenRequester                         string // TokenRequester exists since version 3.
			Renewers                                      []string
			IssueTimestamp, MaxTimestamp, ExpiryTimestamp int64
		}
		if !c.decode(path, 3, &t) {
			continue
		}
		r := &metadata.DelegationTokenRecord{
			TokenID: id, Owner: c.unescape(path, t.Owner), Requester: c.unescape(path, cmp.Or(t.TokenRequester, t.Owner)),
			IssueTimestamp: t.IssueTimestamp, MaxTimestamp: t.MaxTimestamp, ExpirationTimestamp: t.ExpiryTimestamp,
		}
		for _, renewer := range t.Renewers {
			r.Renewers = append(r.Renewers, c.unescape(path, renewer))
		}
		c.add(path, r)
		if !c.settings.Has("delegation.token.secret.key") {
			c.note(path, "the token works only if delegation.token.secret.key is set")
		}
	}
}
