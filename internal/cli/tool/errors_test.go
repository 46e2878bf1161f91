package tool_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestErrorsOfSeveralBrokersAreSummarized(t *testing.T) {
	one := kadm.ShardError{Err: kerr.ClusterAuthorizationFailed, Broker: kgo.BrokerMetadata{NodeID: 2, Host: "b", Port: 9092}}
	err := fmt.Errorf("x: %w", &kadm.ShardErrors{Name: "ListGroups", Errs: []kadm.ShardError{one, one}})
	if got, want := tool.Explain(err),
		"Broker 2 (b:9092): "+kerr.ClusterAuthorizationFailed.Error()+" (1 more part of the request failed too)"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A tool gets only EOF if it connects to ZooKeeper or a controller by mistake, or uses the wrong
// security protocol. Its error message must suggest such causes.
func TestClosedConnectionIsExplained(t *testing.T) {
	text := tool.Explain(fmt.Errorf("unable to begin: %w", io.EOF))
	for _, want := range []string{"unable to begin: EOF\n", "ZooKeeper's (2181)", "security.protocol"} {
		if !strings.Contains(text, want) {
			t.Errorf("%s: %s is missing", text, want)
		}
	}
}

func TestExplainsRefusedLogins(t *testing.T) {
	if got := tool.Explain(kerr.IllegalSaslState); !strings.HasPrefix(got, "The listener does not support SASL") ||
		!strings.Contains(got, "security.protocol") {
		t.Errorf("a login where none is asked for: %s", got)
	}
	got := tool.Explain(fmt.Errorf("%w: Invalid username or password", kerr.SaslAuthenticationFailed))
	want := "SASL_AUTHENTICATION_FAILED: SASL Authentication failed: Invalid username or password. Check sasl.mechanism and sasl.jaas.config in the --command-config file."
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
