package login

import (
	"fmt"
	"strings"
	"testing"
)

func TestScramListenerChecksItsLoginConfiguration(t *testing.T) {
	for text, want := range map[string]string{
		scramModule + ";":                    "",
		"":                                   "",
		"com.example.Ldap optional;":         "cannot load Java classes",
		scramModule + `password="opensesame`: "a quote is not closed",
	} {
		v := parse(t, map[string]string{
			"sasl.enabled.mechanisms": "SCRAM-SHA-512", "listener.name.clients.scram-sha-512.sasl.jaas.config": text,
		})
		if _, err := NewListener(v, "CLIENTS", nil); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestControllerHasNoScramUserWithAnEmptyPassword(t *testing.T) {
	v := parse(t, map[string]string{
		"process.roles": "broker,controller", "node.id": "1",
		"controller.quorum.voters": "1@localhost:9093", "controller.listener.names": "CONTROLLER",
		"listeners":                      "CLIENTS://:9092,CONTROLLER://:9093",
		"listener.security.protocol.map": "CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms":        "SCRAM-SHA-256",
		"listener.name.controller.scram-sha-256.sasl.jaas.config": scramModule + `username="node" password="";`,
	})
	l, err := NewListener(v, "CONTROLLER", nil)
	if err != nil {
		t.Fatal(err)
	}
	if l.scram["SCRAM-SHA-256"].node != nil {
		t.Error("node can log in with an empty password")
	}
}
