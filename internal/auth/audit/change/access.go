package change

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/metadata/backupwire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// binding adds the fields of an ACL or ACL filter to the resource. A null principal or host, which
// matches anything, is omitted.
func (res *resource) binding(f kmsg.DeleteACLsRequestFilter) {
	res.Name = audit.Clip(orEmpty(f.ResourceName))
	res.value("resource_type", f.ResourceType.String())
	res.value("pattern", f.ResourcePatternType.String())
	res.optional("principal", f.Principal)
	res.optional("host", f.Host)
	res.value("operation", acl.OperationName(f.Operation))
	res.value("permission", f.PermissionType.String())
}

// NewACLs defines how to audit CreateAcls.
var NewACLs = kind(func(r *Record, req *kmsg.CreateACLsRequest) {
	for i, c := range req.Creations {
		r.ask(position("acl", i), func(res *resource) {
			res.binding(kmsg.DeleteACLsRequestFilter{
				ResourceType: c.ResourceType, ResourceName: &c.ResourceName, ResourcePatternType: c.ResourcePatternType,
				Principal: &c.Principal, Host: &c.Host, Operation: c.Operation, PermissionType: c.PermissionType,
			})
		})
	}
}, func(r *Record, resp *kmsg.CreateACLsResponse) {
	for i, result := range resp.Results {
		r.answer(position("acl", i), result.ErrorCode, nil)
	}
})

// DeletedACLs defines how to audit DeleteAcls. The request has filters, and the response has the
// ACLs that they have removed.
var DeletedACLs = kind(func(r *Record, req *kmsg.DeleteACLsRequest) {
	for i, f := range req.Filters {
		r.ask(position("acl_filter", i), func(res *resource) { res.binding(f) })
	}
}, func(r *Record, resp *kmsg.DeleteACLsResponse) {
	// An audit record has a size limit, so add the deleted ACLs first, and the request's filters
	// afterwards. Otherwise many filters that match nothing could crowd out the ACLs.
	for _, result := range resp.Results {
		for _, m := range result.MatchingACLs {
			r.report(named("acl", ""), m.ErrorCode, func(res *resource) {
				res.binding(kmsg.DeleteACLsRequestFilter{
					ResourceType: m.ResourceType, ResourceName: &m.ResourceName, ResourcePatternType: m.ResourcePatternType,
					Principal: &m.Principal, Host: &m.Host, Operation: m.Operation, PermissionType: m.PermissionType,
				})
			})
		}
	}
	for i, result := range resp.Results {
		r.answer(position("acl_filter", i), result.ErrorCode, nil)
	}
})

var scramMechanisms = map[int8]string{1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}

// ScramUsers defines how to audit AlterUserScramCredentials.
var ScramUsers = kind(func(r *Record, req *kmsg.AlterUserSCRAMCredentialsRequest) {
	if addition, _ := backupwire.AdditionIn(req); addition.Execute {
		askToAdd(r, &addition.Secrets)
	}
	for _, d := range req.Deletions {
		r.ask(named("user", d.Name), func(res *resource) { res.setting(nameOf(d.Mechanism, scramMechanisms), "delete", nil) })
	}
	for _, u := range req.Upsertions {
		r.ask(named("user", u.Name), func(res *resource) {
			res.setting(nameOf(u.Mechanism, scramMechanisms), "set", new(hidden))
			res.number("iterations", int64(u.Iterations))
		})
	}
}, func(r *Record, resp *kmsg.AlterUserSCRAMCredentialsResponse) {
	if backupwire.IsAsked(&resp.UnknownTags) {
		r.answerRest(0)
	}
	for _, result := range resp.Results {
		if result.User == "" { // The secrets of a backup have one result.
			r.refuseRest(result.ErrorCode)
		}
		r.answer(named("user", result.User), result.ErrorCode, nil)
	}
})

// askToAdd records the secrets of a backup, which are set only where the cluster has none.
func askToAdd(r *Record, s *backupwire.Secrets) {
	const operation = "set-if-absent"
	for _, c := range s.Credentials {
		r.ask(named("user", c.User), func(res *resource) { res.setting(nameOf(c.Mechanism, scramMechanisms), operation, new(hidden)) })
	}
	for _, name := range slices.Sorted(maps.Keys(s.Settings)) {
		r.ask(named("broker", ""), func(res *resource) { res.setting(name, operation, new(hidden)) })
	}
}

// token identifies the delegation token within an audit record. It needs no name, because a request
// concerns only one token. The audit log shows a token's id, but never its HMAC, which is the
// password.
var token = named("token", "")

// NewToken defines how to audit CreateDelegationToken.
var NewToken = kind(func(r *Record, req *kmsg.CreateDelegationTokenRequest) {
	r.ask(token, func(res *resource) {
		if owner := orEmpty(req.OwnerPrincipalName); owner != "" {
			res.value("owner", cmp.Or(orEmpty(req.OwnerPrincipalType), "User")+":"+owner)
		}
		if len(req.Renewers) > 0 {
			res.value("renewers", list(req.Renewers, ";", func(p kmsg.CreateDelegationTokenRequestRenewer) string {
				return p.PrincipalType + ":" + p.PrincipalName
			}))
		}
	})
}, func(r *Record, resp *kmsg.CreateDelegationTokenResponse) {
	r.answerToken(resp.ErrorCode, resp.ExpiryTimestamp, func(res *resource) {
		res.Name = audit.Clip(resp.TokenID)
		res.value("owner", resp.PrincipalType+":"+resp.PrincipalName)
		res.number("max_ms", resp.MaxTimestamp)
	})
})

// RenewedToken defines how to audit RenewDelegationToken.
var RenewedToken = kind(func(r *Record, req *kmsg.RenewDelegationTokenRequest) {
	r.askToken(req.HMAC)
}, func(r *Record, resp *kmsg.RenewDelegationTokenResponse) {
	r.answerToken(resp.ErrorCode, resp.ExpiryTimestamp, nil)
})

// ExpiredToken defines how to audit ExpireDelegationToken.
var ExpiredToken = kind(func(r *Record, req *kmsg.ExpireDelegationTokenRequest) {
	r.askToken(req.HMAC)
}, func(r *Record, resp *kmsg.ExpireDelegationTokenResponse) {
	r.answerToken(resp.ErrorCode, resp.ExpiryTimestamp, nil)
})

func (r *Record) askToken(hmac []byte) {
	r.ask(token, func(res *resource) {
		res.Name = r.context.TokenID(hmac)
		if t := r.context.Image.DelegationToken(res.Name); t != nil {
			res.value("owner", t.Owner)
		}
	})
}

// answerToken adds the result of a delegation token request to the audit record. On success it
// records the token's expiry time, and calls the optional describe function to add more details.
func (r *Record) answerToken(code int16, expiresMs int64, describe func(*resource)) {
	r.answer(token, code, func(res *resource) {
		if code != 0 {
			return
		}
		res.number("expires_ms", expiresMs)
		if describe != nil {
			describe(res)
		}
	})
}
