package broker

import (
	"testing"

	"gregor/internal/base/health"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Tagged fields in DescribeCluster ask for the health problems of one broker or of all nodes.
// DescribeCluster itself needs no permission, so each of these queries needs its own authorization
// check.
func TestProblemsNeedAPermission(t *testing.T) {
	for superUser, denied := range map[string]bool{"User:admin": true, "User:ANONYMOUS": false} {
		tb := startBroker(t, map[string]string{
			"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": superUser,
		})
		tb.problems.Set(health.DiskFull, "/data", "")
		for name, ask := range map[string]func(*kmsg.Tags){"the broker": health.Ask, "all nodes": health.AskForNodes} {
			req := kmsg.NewPtrDescribeClusterRequest()
			ask(&req.UnknownTags)
			answer, err := health.AnswerIn(&kit.Do[*kmsg.DescribeClusterResponse](tb.dial().Conn, req).UnknownTags)
			if err != nil || answer == nil {
				t.Fatalf("no answer about %s: %v", name, err)
			}
			if told := len(answer.Problems)+len(answer.Nodes) > 0; answer.Denied != denied || told == denied {
				t.Errorf("with the super user %s, an anonymous client learns %+v about %s", superUser, answer, name)
			}
		}
	}
}
