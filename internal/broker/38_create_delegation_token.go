package broker

import (
	"context"
	"slices"
	"strings"

	"gregor/internal/controller"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreateDelegationToken: versions 0-3 (KIP-48, KIP-373 owners). A client needs no ACL to create a
// token for itself. To create a token for another user, it needs CreateTokens on that user.
func (n *node) createDelegationToken(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.CreateDelegationTokenRequest)
	if !r.Conn.MayGetTokens() {
		r.Reply(tokenError(r.Conn.Principal(), req, kerr.DelegationTokenRequestNotAllowed))
		return
	}
	c := n.caller(r)
	if refusal := checkTokenOwner(c, req); refusal != nil {
		r.Reply(refusal)
		return
	}
	if slices.ContainsFunc(req.Renewers, func(renewer kmsg.CreateDelegationTokenRequestRenewer) bool {
		return renewer.PrincipalType != "User"
	}) {
		r.Reply(tokenError(r.Conn.Principal(), req, kerr.InvalidPrincipalType))
		return
	}
	n.forward(ctx, r)
}

// checkTokenOwner returns an error response if the client may not create a token for the requested
// owner, and nil otherwise.
func checkTokenOwner(c caller, req *kmsg.CreateDelegationTokenRequest) kmsg.Response {
	requester := c.Client.Principal
	if owner := controller.TokenOwner(requester, req); owner != requester && !c.May(toCreateTokens, users, owner) {
		return tokenError(requester, req, kerr.DelegationTokenAuthorizationFailed)
	}
	return nil
}

// tokenError returns a CreateDelegationToken response with the given error.
func tokenError(requester string, req *kmsg.CreateDelegationTokenRequest, err *kerr.Error) kmsg.Response {
	resp := controller.Refusal(req, err).(*kmsg.CreateDelegationTokenResponse)
	resp.PrincipalType, resp.PrincipalName, _ = strings.Cut(controller.TokenOwner(requester, req), ":")
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName, _ = strings.Cut(requester, ":")
	return resp
}
