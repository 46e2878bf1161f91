package create

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata/backupwire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const roundTrip = 10 * time.Millisecond

// holdingBroker grants and refuses holds by the rules of a broker.
type holdingBroker struct {
	mu    sync.Mutex
	token string
	// The present or the last hold lasts from began to ends.
	began, ends time.Time
	// isNeverFree means that others take each hold first.
	isNeverFree bool
}

func (b *holdingBroker) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	time.Sleep(roundTrip)
	q, err := backupwire.QuestionIn(req.(*kmsg.DescribeClusterRequest))
	resp := kmsg.NewPtrDescribeClusterResponse()
	b.answer(q).Put(&resp.UnknownTags)
	return resp, err
}

func (b *holdingBroker) answer(q backupwire.Question) backupwire.Answer {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	isHeld := now.Before(b.ends)
	isOwn := isHeld && b.token == q.Token
	pause := b.ends.Add(backupwire.HoldPause * b.ends.Sub(b.began)).Sub(now)
	switch {
	case q.Kind == backupwire.AskRelease && isOwn:
		b.ends = now
	case q.Kind != backupwire.AskHold:
	case b.isNeverFree:
		return backupwire.Answer{WaitMs: 1000}
	case isHeld:
		return backupwire.Answer{WaitMs: (backupwire.HoldPause * now.Sub(b.began)).Milliseconds()}
	case pause > 0:
		return backupwire.Answer{WaitMs: pause.Milliseconds() + 1}
	default:
		b.token = q.Token
		b.began = now
		b.ends = now.Add(backupwire.MaxHold)
		isOwn = true
	}
	return backupwire.Answer{IsHeld: isOwn}
}

func runWith(brokers []*holdingBroker) *run {
	r := &run{}
	r.Client = func(broker int32) kmsg.Requestor { return brokers[broker] }
	return r
}

// A command that was killed has left its hold at some brokers, and each hold is followed by a
// pause.
func TestAHoldIsTakenAfterThatOfAKilledCommand(t *testing.T) {
	const ms = time.Millisecond
	for name, ages := range map[string][]time.Duration{
		"the holds have just begun":    {5 * ms, 5 * ms, 5 * ms},
		"the holds have expired":       {4000 * ms, 4000 * ms, 4000 * ms},
		"only one broker has a hold":   {time.Hour, time.Hour, 5 * ms},
		"the pauses end one after one": {29_980 * ms, 29_940 * ms, 29_900 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var brokers []*holdingBroker
				for _, age := range ages {
					began := time.Now().Add(-age)
					brokers = append(brokers, &holdingBroker{token: "killed", began: began, ends: began.Add(backupwire.MaxHold)})
				}
				ids := []int32{0, 1, 2}
				if h, _ := runWith(brokers).hold(t.Context(), ids, func() {}); !h.hasLasted(t.Context(), ids) {
					t.Error("the brokers do not hold transactions back")
				}
			})
		})
	}
}

func TestABackupGoesOnIfOthersTakeEachHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		h, _ := runWith([]*holdingBroker{{}, {isNeverFree: true}}).hold(t.Context(), []int32{0, 1}, func() {})
		if took := time.Since(began); h != nil || took > time.Minute {
			t.Errorf("got the hold %v after %v, want none within a minute", h, took)
		}
	})
}
