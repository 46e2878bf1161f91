package run

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRunThatNeedsABrokerWithAShorterRetentionChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 2, mib)
		f.prepare(func() { f.brokers[4]["log.retention.ms"] = "1000" })
		j := begin(f.client, emptyThird, slow())
		<-j.done
		j.wantSaid(t, "broker 4 has log.retention.ms=1000 instead of log.retention.hours=168")
		if !errors.As(j.err, new(*plan.Refusal)) || f.writes > 0 {
			t.Errorf("got %v after %d changes, want a refusal before any", j.err, f.writes)
		}
		f.prepare(func() { f.topics["t"].settings["retention.ms"] = "-1" })
		begin(f.client, emptyThird, slow()).end(t, nil)
		f.wantReplicas(4, 2)
	})
}

func TestTargetThatRestartsWithAShorterRetentionGetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 4, 100*mib)
		// Add an empty topic. If its reassignment began, it would finish before the balancer next
		// checks the brokers.
		f.prepare(func() { f.createTopic("u", 1, 0) })
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		f.change(func() {
			f.kill(4)
			f.brokers[4]["log.retention.ms"] = "1000"
		})
		time.Sleep(3 * time.Second)
		f.change(func() {
			f.revive(4)
		})
		<-j.done
		j.wantSaid(t, "t-0 is given up", "log.retention.ms=1000")
		f.wantReplicas(4, 0)
		f.wantRemains("4 log.retention.ms=1000")
		if j.result.Cancelled != 2 {
			t.Errorf("%d moves were taken back, want the two that ran, and no other to begin", j.result.Cancelled)
		}
	})
}

func TestBrokerWithAShorterRetentionIsNotElected(t *testing.T) {
	for _, goal := range []plan.Goal{{Even: true}, {Fill: []int32{3}}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 3, 6, mib)
			f.prepare(func() {
				f.kill(3)
				f.revive(3)
				f.brokers[3]["log.retention.ms"] = "1000"
			})
			begin(f.client, goal, slow()).end(t, nil).wantSaid(t, "log.retention.ms=1000")
			f.each(func(name ident.TopicPartition, p *fakePartition) {
				if p.leader == 3 {
					t.Errorf("%+v: broker 3 leads %s", goal, name)
				}
			})
		})
	}
}

func TestRunWithoutAThrottleNeedsNoSettingsOfBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 2, mib)
		f.denied[Denied{Operation: toDescribeConfigs}] = true
		o := slow()
		o.Throttle = 0
		begin(f.client, emptyThird, o).end(t, nil).wantSaid(t, "Only the defaults of topics")
		f.wantReplicas(4, 2)
	})
}

// withoutSettings wraps a broker, and returns an empty response to DescribeConfigs.
type withoutSettings struct{ kmsg.Requestor }

func (b withoutSettings) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == kmsg.DescribeConfigs.Int16() {
		return req.ResponseKind(), nil
	}
	return b.Requestor.Request(ctx, req)
}

func TestLookFailsIfABrokerDoesNotTellItsSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 1, mib)
		_, err := Look(t.Context(), func(broker int32) kmsg.Requestor {
			if broker == 4 {
				return withoutSettings{f.client(broker)}
			}
			return f.client(broker)
		})
		if err == nil || !strings.Contains(err.Error(), "broker 4") {
			t.Errorf("got %v, want an error about broker 4", err)
		}
	})
}
