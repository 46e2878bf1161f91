package pages

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/balance/run"
	"gregor/internal/admin/console/background"
)

// viewer is a fake broker. It answers that the user may only describe the cluster and its configs.
type viewer struct{}

func (viewer) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := req.ResponseKind()
	if cluster, ok := resp.(*kmsg.DescribeClusterResponse); ok {
		cluster.ClusterAuthorizedOperations = 1<<kmsg.ACLOperationDescribe | 1<<kmsg.ACLOperationDescribeConfigs
	}
	return resp, nil
}

func TestViewerCannotStopTheRunOfAnotherUser(t *testing.T) {
	runs := background.New(t.Context(), slog.New(slog.DiscardHandler))
	defer runs.Stop()
	endless := func(ctx context.Context, _ run.Options) ([]string, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	err := runs.Start(background.Job{User: "admin", Execute: endless, Cancel: cancelMoves}, run.Options{})
	if err != nil {
		t.Fatal(err)
	}
	err = cancelAs(t.Context(), func(int32) kmsg.Requestor { return viewer{} }, runs)
	status, _ := runs.Status()
	if !errors.As(err, new(*run.Denied)) || !status.Running {
		t.Errorf("got %v and %+v, want a missing permission, and a run that goes on", err, status)
	}
}
