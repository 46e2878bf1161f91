package doctor

import (
	"context"
	"errors"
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
	// An older release gets a note instead of a gap. Otherwise a script that waits for a run with
	// --strict between the steps of an upgrade would wait forever.
	if errors.Is(err, refusal.ErrNoTable) && v.broker.reportedProblems {
		v.broker.listsNoRefusals = true
		return nil
	}
	if v.broker.Refusals.OnlyOwn {
		return kerr.ClusterAuthorizationFailed
	}
	return err
}
