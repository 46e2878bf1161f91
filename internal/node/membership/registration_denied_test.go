package membership

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/controller"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// denyingController answers broker registrations with CLUSTER_AUTHORIZATION_FAILED before the given
// time, and accepts them afterwards.
type denyingController struct{ until time.Time }

func (c denyingController) Do(_ context.Context, _ controller.Caller, _ kmsg.Request, done func(kmsg.Response)) {
	resp := &kmsg.BrokerRegistrationResponse{}
	if time.Now().Before(c.until) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	}
	done(resp)
}

// A broker that is not authorized to register must retry until
// initial.broker.registration.timeout.ms expires. Its error must then mention super.users.
func TestDeniedRegistrationIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		register := func(denied time.Duration) error {
			g := &Registration{
				to: denyingController{time.Now().Add(denied)}, live: config.NewLive(values(t, nil)), log: slog.New(slog.DiscardHandler),
				request: kmsg.NewPtrBrokerRegistrationRequest, onAttempt: func(ID) {}, onEpoch: func(KnownRegistration) {},
			}
			return g.Register(t.Context())
		}
		if err := register(10 * time.Second); err != nil {
			t.Errorf("got %v after a short denial, want a registration", err)
		}
		if err := register(time.Hour); err == nil || !strings.Contains(err.Error(), "super.users") {
			t.Errorf("got %v after a lasting denial, want an error that names super.users", err)
		}
	})
}
