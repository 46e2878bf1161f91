package settings

import (
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

func TestSecuritySettingsOfAnInvalidImageAreAppliedTogetherOrFailTheStart(t *testing.T) {
	const users = "listener.name.clients.plain.sasl.jaas.config"
	for _, invalid := range []string{"num.io.threads", "listeners", "max.connections.per.ip"} {
		static, _, err := config.ParseBroker(map[string]string{"log.dirs": t.TempDir()})
		kit.Must(t, err)
		live := config.NewLive(static)
		p := NewDynamic(1, live, slog.New(slog.DiscardHandler))
		delta, image := withClusterDefaults(t, metadata.NewImage("c"), "message.max.bytes", "5000", users, "revoked")
		p.Publish(delta, image)
		p.Publish(withClusterDefaults(t, image, invalid, "nonsense", "message.max.bytes", "6000",
			"listener.name.closed.max.connections", "0", "ssl.client.auth", "required", users, "new"))
		wanted := map[string]string{"message.max.bytes": "5000", "ssl.client.auth": "required", users: "new",
			"listener.name.closed.max.connections": "0"}
		isUnrelated := invalid == "num.io.threads"
		if !isUnrelated {
			wanted = map[string]string{"ssl.client.auth": "none", users: "revoked"}
		}
		if err := p.CheckStart(); (err == nil) != isUnrelated {
			t.Errorf("beside an invalid %s, a start ends with %v", invalid, err)
		}
		for name, want := range wanted {
			if got, _ := live.Load().Text(name); got != want {
				t.Errorf("beside an invalid %s, %s is %q, want %q", invalid, name, got, want)
			}
		}
	}
}

func TestListenerIsBlockedWhileAnInvalidSettingHoldsBackItsAdmission(t *testing.T) {
	const ports = "INNER://:1,LOGIN://:2,CONTROLLER://:3"
	const users = "listener.name.login.plain.sasl.jaas.config"
	for _, c := range []struct{ name, value, blocked string }{
		{users, "new", "LOGIN"},
		{users, "old", ""},
		{users, "${file:/missing:users}", "LOGIN"},
		{"ssl.truststore.location", "/trust", "TLS"},
		{"ssl.keystore.location", "/keys", ""},
		{"listeners", ports, "TLS"},
		{"listener.name.tls.max.connections", "0", "TLS"},
		{"max.connections", "5", ""},
		{"max.connections", "0", "LOGIN TLS"},
		{"sasl.login.refresh.window.factor", "0.7", ""},
		{"listener.name.login.sasl.enabled.mechanisms", "PLAIN", ""},
		{"max.connections.per.ip.overrides", "192.0.2.1:00", "INNER LOGIN TLS"},
		{"max.connections.per.ip.overrides", "192.0.2.1:10,192.0.2.9:0", ""},
	} {
		for fallback, want := range map[string]string{"false": c.blocked, "true": ""} {
			static, _, err := config.ParseBroker(map[string]string{
				"log.dirs": t.TempDir(), "node.id": "1", "process.roles": "broker,controller", "controller.quorum.voters": "1@localhost:3",
				"listeners": ports + ",TLS://:4", "inter.broker.listener.name": "INNER", "controller.listener.names": "CONTROLLER",
				"listener.security.protocol.map": "INNER:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:SSL,TLS:SSL",
				"sasl.enabled.mechanisms":        "PLAIN", users: "old", config.AllowFallback: fallback,
				"max.connections.per.ip.overrides": "192.0.2.9:0",
			})
			kit.Must(t, err)
			live := config.NewLive(static)
			p := NewDynamic(1, live, slog.New(slog.DiscardHandler))
			p.Publish(withClusterDefaults(t, metadata.NewImage("c"), "max.connections.per.ip", "nonsense", c.name, c.value))
			if got := strings.Join(live.BlockedListeners(), " "); got != want {
				t.Errorf("%s=%s with fallback=%s blocks %q, want %q", c.name, c.value, fallback, got, want)
			}
			p.Publish(withClusterDefaults(t, metadata.NewImage("c"), "num.io.threads", "nonsense"))
			if got := live.BlockedListeners(); len(got) > 0 {
				t.Errorf("%s=%s blocks %v after the correction", c.name, c.value, got)
			}
		}
	}
}

func TestAllowListThatIsHeldBackBlocksTheListeners(t *testing.T) {
	static, _, err := config.ParseBroker(map[string]string{"log.dirs": t.TempDir()})
	kit.Must(t, err)
	live := config.NewLive(static)
	NewDynamic(1, live, slog.New(slog.DiscardHandler)).Publish(withClusterDefaults(t, metadata.NewImage("c"),
		"listeners", "nonsense", "max.connections.per.ip", "0", "max.connections.per.ip.overrides", "192.0.2.1:10"))
	if !live.Blocked("PLAINTEXT") {
		t.Error("the listener admits every address")
	}
}
