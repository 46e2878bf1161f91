package backup

import (
	"context"
	"strings"
	"testing"

	"gregor/internal/backup/create"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAUserWhoMayNotHoldTransactionsBackGetsAnExactBackupOrNone(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	for _, topic := range outputs {
		c.Run("topics --create --topic " + topic)
	}
	producer := c.Client(kgo.TransactionalID("busy"), kgo.ProducerLinger(0))
	o := c.options(s.archive())
	brokers, isBusy := o.Client, true
	o.Client = func(broker int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			switch req := req.(type) {
			case *kmsg.ListOffsetsRequest:
				if isBusy && req.Topics[0].Partitions[0].Timestamp == request.Latest {
					kit.Must(t, transact(ctx, producer, "busy", 1))
				}
			case *kmsg.DescribeClusterRequest:
				if q, _ := backupwire.QuestionIn(req); q.Kind == backupwire.AskHold {
					return &kmsg.DescribeClusterResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}, nil
				}
			}
			return brokers(broker).Request(ctx, req)
		})
	}
	if _, err := create.Run(kit.Context(t), o); err == nil || !strings.Contains(err.Error(), "needs Alter on the cluster") {
		t.Errorf("got %v, want an error that names the permission", err)
	}
	s.run(1, "list", "no complete backup")

	isBusy = false
	if g := kit.MustGet(create.Run(kit.Context(t), o)); len(g.Missing) > 0 {
		t.Errorf("the backup of a quiet cluster lacks %q, want nothing", g.Missing)
	}
}
