package follow

import (
	"context"
	"slices"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The permissions of alice are not valid at the target.
func TestThePlaceholderStandsInForAPermissionThatIsNotValidHere(t *testing.T) {
	var steps []string
	broker := request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		if deletion, isDeletion := req.(*kmsg.DeleteACLsRequest); isDeletion {
			for _, f := range deletion.Filters {
				steps = append(steps, "-"+f.PermissionType.String()+" "+*f.ResourceName)
			}
			return req.ResponseKind(), nil
		}
		resp := &kmsg.CreateACLsResponse{}
		for _, c := range req.(*kmsg.CreateACLsRequest).Creations {
			result := kmsg.CreateACLsResponseResult{}
			if c.Principal == "alice" {
				result.ErrorCode = kerr.InvalidRequest.Code
			} else {
				steps = append(steps, "+"+c.PermissionType.String()+" "+c.ResourceName)
			}
			resp.Results = append(resp.Results, result)
		}
		return resp, nil
	})
	values, _, err := config.ParseBroker(map[string]string{"node.id": "1", "allow.everyone.if.no.acl.found": "true"})
	kit.Must(t, err)
	target := &Target{HasACLs: true, Client: func(int32) kmsg.Requestor { return broker }, Config: func() *config.Values { return values }}
	r := &round{Follower: &Follower{target: target, mirror: &metadata.Mirror{Name: "dr"}}}
	permissions := parseACLs("alice:orders bob:payments alice:stock bob:stock")
	err = r.applyACLs(t.Context(), aclChanges{
		missing: []entry{*permissions[0], *permissions[1], *permissions[2]},
		stale:   []entry{metadata.MirrorPlaceholder("orders"), metadata.MirrorPlaceholder("payments"), *permissions[3]},
	})
	want := []string{"+ALLOW payments", "+DENY orders", "+DENY stock", "-ALLOW stock", "-DENY payments"}
	if err != nil || len(r.Warnings) != 2 || !slices.Equal(steps, want) {
		t.Errorf("got the steps %q, the error %v and the warnings %q; want the steps %q", steps, err, r.Warnings, want)
	}

	ofGroup := *permissions[0]
	ofGroup.ResourceType = int8(kmsg.ACLResourceTypeGroup)
	if got := r.standInsFor([]entry{ofGroup}); len(got) != 1 || resourceOf(got[0]) != resourceOf(ofGroup) {
		t.Errorf("the placeholders for the permission of a group are %+v", got)
	}
}
