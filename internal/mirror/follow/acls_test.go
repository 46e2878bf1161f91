package follow

import (
	"context"
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestThePlaceholderStaysIfAPermissionIsNotValidHere(t *testing.T) {
	var removed []string
	broker := request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		if deletion, isDeletion := req.(*kmsg.DeleteACLsRequest); isDeletion {
			for _, filter := range deletion.Filters {
				removed = append(removed, *filter.ResourceName)
			}
			return req.ResponseKind(), nil
		}
		return &kmsg.CreateACLsResponse{Results: []kmsg.CreateACLsResponseResult{{ErrorCode: kerr.InvalidRequest.Code}, {}}}, nil
	})
	target := &Target{HasACLs: true, Client: func(int32) kmsg.Requestor { return broker }}
	r := &round{Follower: &Follower{target: target, mirror: &metadata.Mirror{Name: "dr"}}}
	permissions := parseACLs("alice:orders bob:payments")
	err := r.applyACLs(t.Context(), aclChanges{
		missing: []entry{*permissions[0], *permissions[1]},
		stale:   []entry{metadata.MirrorPlaceholder("orders"), metadata.MirrorPlaceholder("payments")},
	})
	if err != nil || len(r.Warnings) != 1 || !slices.Equal(removed, []string{"payments"}) {
		t.Errorf("the placeholder went from %v, with the error %v and the warnings %q", removed, err, r.Warnings)
	}
}
