package peer

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// If a connection attempt gets no answer, as after a lost SYN, the dialer starts another attempt in
// parallel. It does not wait for TCP to retransmit.
func TestDialTriesAgainBesideALostAttempt(t *testing.T) {
	for _, c := range []struct {
		name    string
		lost    int // the number of connection attempts that get no answer
		refused bool
		after   time.Duration
	}{
		{"nothing is lost", 0, false, 0},
		{"two are lost", 2, false, 2 * redialAfter},
		{"one is lost, then nobody listens", 1, true, redialAfter},
		{"all are lost", 100, false, 5 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				near, far := net.Pipe()
				defer near.Close()
				defer far.Close()
				refused := errors.New("refused")
				var attempts atomic.Int32
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				began := time.Now()
				conn, err := dialAgain(ctx, "broker:9092", func(ctx context.Context, _ string) (net.Conn, error) {
					if int(attempts.Add(1)) <= c.lost {
						<-ctx.Done()
						return nil, ctx.Err()
					}
					if c.refused {
						return nil, refused
					}
					return near, nil
				})
				if took := time.Since(began); took != c.after {
					t.Errorf("it took %v, want %v", took, c.after)
				}
				switch {
				case c.refused:
					if !errors.Is(err, refused) {
						t.Error(err)
					}
				case c.lost > 10:
					if !errors.Is(err, context.DeadlineExceeded) {
						t.Error(err)
					}
				case conn != near || err != nil:
					t.Errorf("%v, %v", conn, err)
				}
			})
		})
	}
}
