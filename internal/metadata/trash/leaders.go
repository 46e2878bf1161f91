package trash

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AwaitLeaders waits until the partitions of a topic that was restored from the trash have leaders.
// It skips partitions whose complete replicas are all down (t.Waiting). If r.AcceptLoss is set, it
// requests unclean elections for partitions without a complete replica (t.Incomplete). It returns
// at once if the client may not describe the topic.
func AwaitLeaders(ctx context.Context, to kmsg.Requestor, t Topic, r Request, limit time.Duration) error {
	return request.Retry(ctx, limit, func() error {
		if r.AcceptLoss && len(t.Incomplete) > 0 {
			elect := kmsg.NewPtrElectLeadersRequest()
			elect.ElectionType = request.UncleanElection
			elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: r.Name, Partitions: t.Incomplete}}
			if _, err := request.Send[*kmsg.ElectLeadersResponse](ctx, to, timeout, elect); err != nil {
				return err
			}
		}
		resp, err := request.Metadata(ctx, request.WithTimeout(to, timeout), r.Name)
		if err != nil {
			return err
		}
		var leaderless []int32
		for _, topic := range resp.Topics {
			if topic.ErrorCode != 0 && topic.ErrorCode != kerr.TopicAuthorizationFailed.Code {
				return request.Answer(topic.ErrorCode, nil)
			}
			for _, p := range topic.Partitions {
				if p.Leader < 0 && !slices.Contains(t.Waiting, p.Partition) {
					leaderless = append(leaderless, p.Partition)
				}
			}
		}
		if len(leaderless) > 0 {
			return request.Transient(fmt.Errorf("there is no leader for %s", words.SomeNamed("partition", leaderless, 10)))
		}
		return nil
	})
}
