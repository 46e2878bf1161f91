package doctor

import (
	"context"
	"time"

	"gregor/internal/network/refusal"

	"github.com/twmb/franz-go/pkg/kerr"
)

// refusals reads what the broker has refused to its clients. If the user may see only a part, that
// part is kept and an error is returned too.
func (v *visit) refusals(ctx context.Context) error {
	resp, err := refusal.Ask().RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	v.broker.Refusals, err = refusal.AnswerIn(resp, time.Now())
	if v.broker.Refusals.OnlyOwn {
		return kerr.ClusterAuthorizationFailed
	}
	return err
}
