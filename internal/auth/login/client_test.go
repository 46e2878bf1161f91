package login

import (
	"encoding/binary"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/clock"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// acceptAll answers each request of a login with success, after a delay.
func acceptAll(conn net.Conn, delay time.Duration) {
	var size int32
	for binary.Read(conn, binary.BigEndian, &size) == nil {
		frame := make([]byte, size)
		_, _ = io.ReadFull(conn, frame)
		h, _, _ := wire.ReadRequestHeader(frame)
		resp := kmsg.ResponseForKey(h.Key)
		resp.SetVersion(h.Version)
		time.Sleep(delay)
		_, _ = conn.Write(wire.AppendResponse(nil, h.CorrelationID, resp))
	}
}

func TestEachStepOfALoginGetsTheWholeSilenceLimit(t *testing.T) {
	for delay, succeeds := range map[time.Duration]bool{900 * time.Millisecond: true, 1100 * time.Millisecond: false} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			go acceptAll(far, delay)
			ctx, cancel := clock.WithSilenceLimit(t.Context(), time.Second)
			defer cancel()
			c := &Client{mechanism: sasl.Plain, credentials: sasl.Credentials{User: "node", Password: "secret"}}
			if _, err := c.Login(ctx, near, "host"); (err == nil) != succeeds {
				t.Errorf("steps of %v: got %v, want success: %v", delay, err, succeeds)
			}
			_ = near.Close()
			time.Sleep(delay)
		})
	}
}
