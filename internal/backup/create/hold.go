package create

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"
)

// hold is the request to all brokers that no transaction ends for a moment. It only makes an exact
// cut likely. The cut proves by itself whether it is one.
type hold struct {
	*run
	brokers []int32
	token   string
}

// holdPatience outlasts the hold of a command that was killed, and the pause that follows it. A
// broker that refuses even later is in use by another backup.
const holdPatience = (2 + backupwire.HoldPause) * backupwire.MaxHold

// hold returns nil if a broker cannot or will not hold transactions back. isDenied means that the
// user lacks the permission. It calls afterWait before each attempt but the first.
func (r *run) hold(ctx context.Context, brokers []int32, afterWait func()) (_ *hold, isDenied bool) {
	deadline := time.Now().Add(holdPatience)
	for {
		began := time.Now()
		h := &hold{r, brokers, rand.Text()}
		refusals, err := source.AskEach(brokers, func(broker int32) (*backupwire.TooSoon, error) {
			err := backupwire.Hold(ctx, r.Client.To(broker), h.token)
			if refusal, isTooSoon := errors.AsType[*backupwire.TooSoon](err); isTooSoon {
				return refusal, nil
			}
			return nil, err
		})
		refusals = slices.DeleteFunc(refusals, func(refusal *backupwire.TooSoon) bool { return refusal == nil })
		if err == nil && len(refusals) == 0 {
			return h, false
		}
		h.release(ctx)
		if err != nil || began.After(deadline) {
			return nil, request.IsDenial(err)
		}
		// The brokers that have granted this attempt now pause too. Unless that is awaited, they
		// and the others could refuse in turn for ever.
		wait := backupwire.HoldPause * min(time.Since(began), backupwire.MaxHold)
		for _, refusal := range refusals {
			wait = max(wait, refusal.Wait)
		}
		if !clock.Sleep(ctx, wait) {
			return nil, false
		}
		afterWait()
	}
}

// hasLasted reports whether these brokers have held transactions back until now. h may be nil.
func (h *hold) hasLasted(ctx context.Context, brokers []int32) bool {
	if h == nil {
		return false
	}
	answers, err := source.AskEach(brokers, func(broker int32) (bool, error) {
		return backupwire.IsHeld(ctx, h.Client.To(broker), h.token)
	})
	return err == nil && !slices.Contains(answers, false)
}

// release ignores errors, because a hold soon ends by itself. h may be nil.
func (h *hold) release(ctx context.Context) {
	if h == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, backupwire.MaxHold)
	defer cancel()
	_, _ = source.AskEach(h.brokers, func(broker int32) (none struct{}, _ error) {
		return none, backupwire.Release(ctx, h.Client.To(broker), h.token)
	})
}
