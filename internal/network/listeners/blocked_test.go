package listeners

import (
	"log/slog"
	"testing"
	"time"

	"gregor/internal/config"
	"gregor/test/kit"
)

func TestOnlyAPortForClientsThatLacksStoredProtectionIsClosed(t *testing.T) {
	protocols := func(p string) string { return "CLIENTS:" + p + ",BROKERS:" + p + ",CONTROL:" + p }
	for _, c := range []struct {
		file, stored string
		closes       bool
	}{
		{"SSL", "SSL", false},
		{"SASL_SSL", "PLAINTEXT", false},
		{"SSL", "PLAINTEXT", false},
		{"SSL", "SASL_SSL", false},
		{"SASL_SSL", "SSL", true},
		{"PLAINTEXT", "SSL", true},
		{"SASL_PLAINTEXT", "SASL_SSL", true},
	} {
		static, _, err := config.ParseBroker(map[string]string{
			"zookeeper.connect": "localhost:4", "listeners": "CLIENTS://localhost:1,BROKERS://localhost:2,CONTROL://localhost:3",
			"inter.broker.listener.name": "BROKERS", "control.plane.listener.name": "CONTROL",
			"listener.security.protocol.map": protocols(c.file),
		})
		kit.Must(t, err)
		v := kit.MustGet(config.NewLive(static).Preview(nil, map[string]string{"listener.security.protocol.map": protocols(c.stored)}))
		s := &Set{Configured: kit.MustGet(static.Listeners())}
		for _, l := range s.Configured.Broker {
			if got := s.mustClose(v, l); got != (c.closes && l.Name == "CLIENTS") {
				t.Errorf("%v: closing %s is %v", c, l.Name, got)
			}
		}
	}
}

func TestPublicPortIsClosedIfOnlyAPrivateAddressNeedsNoLogin(t *testing.T) {
	v, _, err := config.ParseBroker(map[string]string{"listeners": "PLAINTEXT://localhost:1"})
	kit.Must(t, err)
	s := &Set{Configured: new(config.Listeners)}
	if !s.mustClose(v, config.Listener{Name: "PLAINTEXT", Port: 1, Protocol: "SASL_PLAINTEXT"}) {
		t.Error("the port stays open on all addresses")
	}
}

func TestUnusableTrustStoreCountsAsABlockOnlyIfClientsAreRefused(t *testing.T) {
	for clientAuth, want := range map[string]bool{"required": true, "none": false} {
		static, _, err := config.ParseBroker(map[string]string{
			"listeners":         "PLAINTEXT://localhost:1,SSL://localhost:2",
			"ssl.keystore.type": "PEM", "ssl.keystore.location": kit.NewAuthority(t).Issue("broker", time.Now().Add(time.Hour)),
		})
		kit.Must(t, err)
		live := config.NewLive(static)
		s := kit.MustGet(New(Options{Live: live, Logger: slog.New(slog.DiscardHandler)}))
		l := static.ListenersNamed("SSL")[0]
		kit.Must(t, s.Security.Prepare(l))
		kit.Must(t, live.Update(nil, map[string]string{"ssl.client.auth": clientAuth, "ssl.truststore.location": "/missing"}))
		s.Security.Server(l).Reload()
		if got := s.BlocksBrokerListener(); got != want {
			t.Errorf("with ssl.client.auth=%s, the broker reports a block: %v", clientAuth, got)
		}
	}
}
