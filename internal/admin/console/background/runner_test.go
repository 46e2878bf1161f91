package background

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/admin/balance/run"
	"gregor/test/kit"
)

func TestOneRunAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log kit.Buffer
		ctx, closeConsole := context.WithCancel(t.Context())
		defer closeConsole()
		r := New(ctx, slog.New(slog.NewTextHandler(&log, nil)))
		endless := Job{Execute: func(ctx context.Context, o run.Options) ([]string, error) {
			for i := range 1000 {
				o.Say(fmt.Sprint(i))
			}
			o.Progress(run.Progress{Moves: 7})
			<-ctx.Done()
			return nil, ctx.Err()
		}}
		start := func(job Job, want error) Status {
			t.Helper()
			err := r.Start(job, run.Options{})
			if !errors.Is(err, want) {
				t.Fatalf("Start returns %v, want %v", err, want)
			}
			synctest.Wait()
			status, _ := r.Status()
			return status
		}

		start(endless, nil)
		status := start(Job{}, ErrBusy)
		if !status.Running || status.Progress.Moves != 7 ||
			len(status.Messages) != keptMessages || status.Messages[keptMessages-1] != "999" {
			t.Errorf("got %+v, want the first run with its progress and its last messages", status)
		}
		r.Stop()
		status, _ = r.Status()
		if status.Running || !status.Cancelled || status.Err != nil {
			t.Errorf("got %+v, want a cancelled run", status)
		}

		status = start(Job{Execute: func(context.Context, run.Options) ([]string, error) { return []string{"half"}, run.ErrStalled }}, nil)
		if status.Running || status.Cancelled || !errors.Is(status.Err, run.ErrStalled) || len(status.Messages) != 1 {
			t.Errorf("got %+v, want a failed run with only its own message", status)
		}

		status = start(Job{Execute: func(context.Context, run.Options) ([]string, error) { panic("a bug") }}, nil)
		if status.Running || status.Err == nil {
			t.Errorf("got %+v, want a failed run after a panic", status)
		}

		start(endless, nil)
		closeConsole()
		r.Stop()
		if !strings.Contains(log.String(), "interrupted by the stop of this broker") {
			t.Errorf("the log does not say that the run is unfinished:\n%s", log.String())
		}
	})
}
