package controller

import (
	"strings"

	"gregor/internal/auth/token"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const tokenSecret = "secret" // delegation.token.secret.key in the scenarios

// tokenRequest reads requests like "create-token from=User:ann owner=bob renewers=(User:carol)" and
// "renew-token from=User:ann id=ID".
func tokenRequest(d *datadriven.TestData) kmsg.Request {
	hmac := token.HMAC(tokenSecret, text(d, "id", ""))
	switch d.Cmd {
	case "renew-token":
		req := kmsg.NewPtrRenewDelegationTokenRequest()
		req.HMAC, req.RenewTimeMillis = hmac, int64(number(d, "ms", -1))
		return req
	case "expire-token":
		req := kmsg.NewPtrExpireDelegationTokenRequest()
		req.HMAC, req.ExpiryPeriodMillis = hmac, int64(number(d, "ms", -1))
		return req
	}
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.Version, req.MaxLifetimeMillis = 3, int64(number(d, "ms", -1))
	if owner := text(d, "owner", ""); owner != "" {
		req.OwnerPrincipalType, req.OwnerPrincipalName = new("User"), &owner
	}
	for _, a := range d.CmdArgs {
		if a.Key == "renewers" {
			for _, renewer := range a.Vals {
				kind, name, _ := strings.Cut(renewer, ":")
				req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: kind, PrincipalName: name})
			}
		}
	}
	return req
}
