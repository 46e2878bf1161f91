package backupwire

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// MaxHold is the time after which a hold ends by itself.
	MaxHold = 3 * time.Second
	// HoldPause is how many times its length a hold is followed by none. So whoever may ask for
	// holds can delay transactions for at most a tenth of the time.
	HoldPause = 9
)

// ErrTooSoon means that a broker has another hold, or that less than nine times the length of its
// last one has passed.
var ErrTooSoon = errors.New("the broker has held transactions back too recently")

// TooSoon is the error that matches [ErrTooSoon].
type TooSoon struct {
	// Wait is the least time after which the broker accepts a hold.
	Wait time.Duration
}

func (e *TooSoon) Error() string { return fmt.Sprintf("%v; wait %v", ErrTooSoon, e.Wait) }
func (e *TooSoon) Unwrap() error { return ErrTooSoon }

// Hold makes a broker hold back the EndTxn requests that it gets from now on. A transaction whose
// request came earlier may still end, and so may one that times out or is fenced. token is a new
// random text. Repeating the call does not extend the hold. The three calls need DescribeConfigs on
// the cluster.
func Hold(ctx context.Context, broker kmsg.Requestor, token string) error {
	a, err := ask(ctx, broker, Question{Kind: AskHold, Token: token})
	if err == nil && !a.IsHeld {
		return &TooSoon{time.Duration(a.WaitMs) * time.Millisecond}
	}
	return err
}

// IsHeld reports whether the hold has lasted without a break until now.
func IsHeld(ctx context.Context, broker kmsg.Requestor, token string) (bool, error) {
	a, err := ask(ctx, broker, Question{Kind: AskIsHeld, Token: token})
	return a.IsHeld, err
}

// Release ends the hold, unless it has ended already.
func Release(ctx context.Context, broker kmsg.Requestor, token string) error {
	_, err := ask(ctx, broker, Question{Kind: AskRelease, Token: token})
	return err
}
