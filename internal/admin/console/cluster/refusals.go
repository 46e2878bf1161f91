package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/network/refusal"
)

// Refusals returns what the running brokers have refused, newest first. If some brokers do not
// answer, it returns the rows of the others together with an error.
func (c *Client) Refusals(ctx context.Context, s *State) (refusal.Answer, error) {
	// AskAll waits for the slowest broker, so most answers are closer to its start than to its end.
	all := refusal.Answer{Now: time.Now()}
	responses, failed := AskAll[*kmsg.DescribeClusterResponse](ctx, c, s.Up(), func(int32) kmsg.Request { return refusal.Ask() })
	for _, id := range slices.Sorted(maps.Keys(responses)) {
		answer, err := refusal.AnswerIn(responses[id], all.Now)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("broker %d: %w", id, err))
		}
		all.Rows = append(all.Rows, answer.Rows...)
		all.OnlyOwn = all.OnlyOwn || answer.OnlyOwn
	}
	all.Rows = refusal.Merge(all.Rows)
	return all, failed
}
