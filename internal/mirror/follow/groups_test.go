package follow

import (
	"context"
	"fmt"
	"testing"

	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// apacheSource answers as Apache Kafka does. Its only group is billing.
type apacheSource struct {
	coordinator int32 // -1 if there is none
	isListed    bool
	hasOffsets  bool
	refusal     int16 // the coordinator's error
	isDown      bool
}

func (s apacheSource) to(broker int32) kmsg.Requestor {
	return request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		if s.isDown {
			return nil, kerr.NetworkException
		}
		resp := req.ResponseKind()
		switch resp := resp.(type) {
		case *kmsg.ListGroupsResponse:
			if broker == s.coordinator && s.isListed {
				resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: "billing"}}
			}
		case *kmsg.OffsetFetchResponse:
			resp.ErrorCode = s.refusal
			if broker != s.coordinator {
				resp.ErrorCode = kerr.NotCoordinator.Code
			} else if s.hasOffsets {
				partitions := []kmsg.OffsetFetchResponseTopicPartition{{Offset: 9}}
				resp.Topics = []kmsg.OffsetFetchResponseTopic{{Topic: "orders", Partitions: partitions}}
			}
		}
		return resp, nil
	})
}

func TestAGroupIsMissingUntilItsCoordinatorSaysThatItIsGone(t *testing.T) {
	listed, leaderless := apacheSource{coordinator: 1, isListed: true, hasOffsets: true}, apacheSource{coordinator: -1}
	const missing = "[no broker of the source has listed group billing; a coordinator is missing or changing there]"
	for name, c := range map[string]struct {
		rounds []apacheSource
		want   string
	}{
		"it has no coordinator":         {[]apacheSource{listed, leaderless, leaderless}, missing},
		"its broker failed first":       {[]apacheSource{listed, {isDown: true}, leaderless}, missing},
		"it moved during the listing":   {[]apacheSource{listed, {coordinator: 2, hasOffsets: true}}, missing},
		"it has a new coordinator":      {[]apacheSource{listed, leaderless, {coordinator: 2, isListed: true}}, "[]"},
		"it was deleted":                {[]apacheSource{listed, {coordinator: 2}, leaderless}, "[]"},
		"it is not found":               {[]apacheSource{listed, {coordinator: 1, refusal: kerr.GroupIDNotFound.Code}}, "[]"},
		"the permission has been taken": {[]apacheSource{listed, {coordinator: 1, refusal: kerr.GroupAuthorizationFailed.Code}}, "[]"},
	} {
		expected := expectedGroups{}
		var errs []error
		for _, cluster := range c.rounds {
			_, errs = expected.read(t.Context(), cluster.to, []int32{1, 2}, source.GroupQuery{Matches: func(string) bool { return true }})
		}
		if got := fmt.Sprint(errs); got != c.want {
			t.Errorf("%s: the errors are %s, want %s", name, got, c.want)
		}
	}
}

// No broker tells the offsets of a share group once the source has turned share groups off.
func TestAShareGroupIsGoneWithItsFeature(t *testing.T) {
	refusal := source.Refusal(kerr.UnsupportedVersion.Code, nil, "")
	if !isGone(source.Group{IsShare: true, Err: refusal}) || isGone(source.Group{Err: refusal}) {
		t.Error("UNSUPPORTED_VERSION must end the search for a share group, and for no other group")
	}
}
