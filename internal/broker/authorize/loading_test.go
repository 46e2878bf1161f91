package authorize

import (
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/controller"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A controller has not loaded the ACLs yet. It serves super users, and answers all other brokers
// with NOT_CONTROLLER so that they retry.
func TestControllerWithoutACLsDeniesNoBroker(t *testing.T) {
	authorizer := acl.New([]string{"User:super"}, true)
	for _, key := range []kmsg.Key{
		kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.AlterPartition,
		kmsg.AllocateProducerIDs, kmsg.AssignReplicasToDirs, kmsg.Envelope,
	} {
		ask := func(principal string) kmsg.Response {
			refused, _ := OnCluster(toAct)(&Caller{Authorizer: authorizer, Client: acl.Client{Principal: principal}}, key.Request())
			return refused
		}
		if got := ask("User:super"); got != nil {
			t.Errorf("%s of a super user: got %+v, want no refusal", key.Name(), got)
		}
		got := ask("User:broker")
		asksAgain := controller.IsNotController(got)
		if envelope, ok := got.(*kmsg.EnvelopeResponse); ok {
			asksAgain = envelope.ErrorCode == kerr.NotController.Code
		}
		if !asksAgain {
			t.Errorf("%s: got %+v, want NOT_CONTROLLER", key.Name(), got)
		}
	}
}
