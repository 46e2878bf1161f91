package console

import (
	"testing"

	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestGroupProtocolSettingsAreAppliedOrRefused(t *testing.T) {
	// The fake broker refuses every join, which makes the consumer exit. The error code shows which
	// group protocol and assignor the consumer has requested.
	refuse := func(req kmsg.Request, resp kmsg.Response, _ func(string, ...any)) {
		switch r := resp.(type) {
		case *kmsg.JoinGroupResponse:
			r.ErrorCode = kerr.InconsistentGroupProtocol.Code
		case *kmsg.ConsumerGroupHeartbeatResponse:
			r.ErrorCode = kerr.InvalidRequest.Code
			if name := req.(*kmsg.ConsumerGroupHeartbeatRequest).ServerAssignor; name != nil && *name == "range" {
				r.ErrorCode = kerr.GroupAuthorizationFailed.Code
			}
		}
	}
	const with = "--topic a --timeout-ms 20000 --command-property "
	const newer = with + "group.protocol=CONSUMER --command-property "
	tooltest.RunCases(t, ConsumerCommand(), refuse, []tooltest.Case{
		{Args: newer + "group.remote.assignor=range", Code: 1, Err: "GROUP_AUTHORIZATION_FAILED"},
		{Args: newer + "group.remote.assignor=x", Code: 1, Err: "uniform, range"},
		{Args: newer + "session.timeout.ms=9000", Code: 1, Err: "session.timeout.ms cannot be set when group.protocol=CONSUMER"},
		{Args: with + "group.remote.assignor=range", Code: 1, Err: "cannot be set when group.protocol=CLASSIC"},
		{Args: with + "group.protocol=share", Code: 1, Err: "classic, consumer"},
	})
}
