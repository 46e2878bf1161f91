package broker

import (
	"context"
	"slices"
	"strings"

	"gregor/internal/auth/token"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeDelegationToken: versions 0-3 (KIP-48), from the metadata of this broker. Clients see the
// tokens that they own, have requested or may renew. For others they need Describe on the token, or
// DescribeTokens on its owner.
func (n *node) describeDelegationToken(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeDelegationTokenRequest)
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	secret := n.config.Load().String(token.SecretKey)
	switch {
	case !r.Conn.MayGetTokens():
		resp.ErrorCode = kerr.DelegationTokenRequestNotAllowed.Code
	case secret == "":
		resp.ErrorCode = kerr.DelegationTokenAuthDisabled.Code
	default:
		c := n.caller(r)
		for t := range n.image().DelegationTokens() {
			if asksFor(req, t) && seesToken(c, t) {
				resp.TokenDetails = append(resp.TokenDetails, tokenDetail(t, secret))
			}
		}
	}
	r.Reply(resp)
}

// asksFor reports whether a token belongs to one of the principals that the request lists. A null
// list matches all tokens.
func asksFor(req *kmsg.DescribeDelegationTokenRequest, t *metadata.DelegationTokenRecord) bool {
	return req.Owners == nil || slices.ContainsFunc(req.Owners, func(o kmsg.DescribeDelegationTokenRequestOwner) bool {
		return belongsTo(t, o.PrincipalType+":"+o.PrincipalName)
	})
}

// belongsTo reports whether a principal owns a token, has requested it or may renew it.
func belongsTo(t *metadata.DelegationTokenRecord, principal string) bool {
	return t.Owner == principal || t.Requester == principal || slices.Contains(t.Renewers, principal)
}

func seesToken(c caller, t *metadata.DelegationTokenRecord) bool {
	return belongsTo(t, c.Client.Principal) || c.Sees(toDescribe, kmsg.ACLResourceTypeDelegationToken, t.TokenID) ||
		c.Sees(toDescribeTokens, users, t.Owner)
}

func tokenDetail(t *metadata.DelegationTokenRecord, secret string) kmsg.DescribeDelegationTokenResponseTokenDetail {
	d := kmsg.NewDescribeDelegationTokenResponseTokenDetail()
	d.PrincipalType, d.PrincipalName, _ = strings.Cut(t.Owner, ":")
	d.TokenRequesterPrincipalType, d.TokenRequesterPrincipalName, _ = strings.Cut(t.Requester, ":")
	// A stored principal name may exceed the protocol's limit for strings. Clip it, so that one
	// such token does not make the whole response fail.
	d.PrincipalName = controller.ClipText(d.PrincipalName)
	d.TokenRequesterPrincipalName = controller.ClipText(d.TokenRequesterPrincipalName)
	d.IssueTimestamp, d.ExpiryTimestamp, d.MaxTimestamp = t.IssueTimestamp, t.ExpirationTimestamp, t.MaxTimestamp
	d.TokenID, d.HMAC = t.TokenID, token.HMAC(secret, t.TokenID)
	for _, renewer := range t.Renewers {
		kind, name, _ := strings.Cut(renewer, ":")
		d.Renewers = append(d.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: kind, PrincipalName: name})
	}
	return d
}
