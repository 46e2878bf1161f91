package doctor

import (
	"context"
	"errors"

	"gregor/internal/base/health"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// problems asks the broker what it knows to be wrong with itself.
func (v *visit) problems(ctx context.Context) error {
	req := kmsg.NewPtrDescribeClusterRequest()
	health.Ask(&req.UnknownTags)
	resp, err := req.RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	answer, err := health.AnswerIn(&resp.UnknownTags)
	switch {
	case err != nil:
		return err
	case answer == nil:
		return errors.New("it does not report its problems, because it is Apache Kafka or an older gregor. Read its log")
	case answer.Denied:
		return kerr.ClusterAuthorizationFailed
	}
	v.broker.Problems = answer.Problems
	v.broker.toldProblems = true
	return nil
}
