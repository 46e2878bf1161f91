package listeners

import (
	"testing"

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
