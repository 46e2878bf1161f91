package create

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"gregor/internal/base/clock"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/mirror/source"
)

// hold is the request to all brokers that no transaction ends for a moment. It only makes an exact
// cut likely. The cut proves by itself whether it is one.
type hold struct {
	*run
	brokers []int32
	token   string
}

// hold returns nil if a broker cannot or will not hold transactions back.
func (r *run) hold(ctx context.Context, brokers []int32) *hold {
	for attempt := 1; ; attempt++ {
		h := &hold{r, brokers, rand.Text()}
		_, err := source.AskEach(brokers, func(broker int32) (none struct{}, _ error) {
			return none, backupwire.Hold(ctx, r.Client.To(broker), h.token)
		})
		if err == nil {
			return h
		}
		h.release(ctx)
		soon, isTooSoon := errors.AsType[*backupwire.TooSoon](err)
		if !isTooSoon || attempt == 3 || !clock.Sleep(ctx, soon.Wait) {
			return nil
		}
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
