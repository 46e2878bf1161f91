package config

import (
	"maps"
	"strings"
	"testing"
)

func TestWarningWhereEverybodyIsASuperUser(t *testing.T) {
	for _, test := range []struct {
		name  string
		props map[string]string
		want  string // the listener in the warning
	}{
		{"all addresses", map[string]string{"listeners": "PLAINTEXT://:9092"}, "PLAINTEXT://:9092"},
		{"one address", map[string]string{"listeners": "PLAINTEXT://192.0.2.1:9092"}, "PLAINTEXT://192.0.2.1:9092"},
		{"localhost", map[string]string{"listeners": "PLAINTEXT://localhost:9092"}, ""},
		{"loopback of IPv6", map[string]string{"listeners": "PLAINTEXT://[::1]:9092"}, ""},
		{"other super users", map[string]string{"listeners": "PLAINTEXT://:9092", "super.users": "User:admin"}, ""},
		{"logins", map[string]string{"listeners": "SASL_SSL://:9092", "inter.broker.listener.name": "SASL_SSL"}, ""},
		{"TLS alone", map[string]string{"listeners": "SSL://:9092", "inter.broker.listener.name": "SSL", "ssl.client.auth": "requested"},
			"SSL://:9092"},
		{"certificates", map[string]string{
			"listeners": "SSL://:9092", "inter.broker.listener.name": "SSL", "ssl.client.auth": "required",
		}, ""},
		{"a listener that needs no certificate", map[string]string{
			"listeners": "SSL://:9092", "inter.broker.listener.name": "SSL",
			"ssl.client.auth": "required", "listener.name.ssl.ssl.client.auth": "none",
		}, "SSL://:9092"},
		{"the controller's listener", map[string]string{
			"process.roles": "controller", "controller.quorum.voters": "1@localhost:9093",
			"controller.listener.names": "CONTROLLER", "listeners": "CONTROLLER://:9093",
		}, "CONTROLLER://:9093"},
	} {
		t.Run(test.name, func(t *testing.T) {
			props := map[string]string{"node.id": "1", authorizerKey: standardAuthorizer, "super.users": "User:admin; User:ANONYMOUS"}
			maps.Copy(props, test.props)
			_, warnings, err := ParseBroker(props)
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, w := range warnings {
				if _, rest, ok := strings.Cut(w.Message, "everybody who reaches listener "); ok {
					got += strings.Fields(rest)[0]
				}
			}
			if got != test.want {
				t.Errorf("warned about %q, want %q: %v", got, test.want, warnings)
			}
		})
	}
}

func TestOnlyLocalhostAndLoopbackAddressesAreLoopback(t *testing.T) {
	for host, want := range map[string]bool{
		"localhost": true, "LocalHost": true, "127.0.0.2": true, "::1": true, "::ffff:127.0.0.1": true,
		"": false, "0.0.0.0": false, "localhost.example": false, "127.0.0.1.example": false,
	} {
		if got := IsLoopback(host); got != want {
			t.Errorf("IsLoopback(%q) = %t, want %t", host, got, want)
		}
	}
}
