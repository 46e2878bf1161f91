package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// No token is stored for an owner or a requester whose name does not fit into a response.
func TestTokenForLongNameIsRefused(t *testing.T) {
	longest := strings.Repeat("x", maxText)
	for requester, req := range map[string]*kmsg.CreateDelegationTokenRequest{
		"User:ann":         {OwnerPrincipalType: new("User:a"), OwnerPrincipalName: &longest},
		"User:x" + longest: {OwnerPrincipalName: new("bob")},
	} {
		d := new(machine).createToken(env{}, Caller{Principal: requester}, req)
		resp := d.reply.(*kmsg.CreateDelegationTokenResponse)
		if resp.ErrorCode != kerr.InvalidRequest.Code || len(d.records) != 0 {
			t.Errorf("%.10s: got error code %d and %d records, want INVALID_REQUEST and none", requester, resp.ErrorCode, len(d.records))
		}
	}
}
