package registry

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

// standalone is a process of schema-registry-start.
type standalone struct {
	*kit.Process
	t *testing.T
}

// launchStandalone starts a registry on a free port, and does not wait for it. Later settings
// override earlier ones.
func launchStandalone(t *testing.T, javaOptions string, settings ...string) standalone {
	file := filepath.Join(t.TempDir(), "schema-registry.properties")
	text := "listeners=http://127.0.0.1:0\nkafkastore.topic.replication.factor=1\n" + strings.Join(settings, "\n")
	kit.Must(t, os.WriteFile(file, []byte(text), 0o600))
	cmd := exec.Command(kit.Binary(t), "schema-registry-start", file)
	cmd.Env = append(cmd.Environ(), "SCHEMA_REGISTRY_OPTS="+javaOptions)
	s := standalone{kit.StartProcess(t, cmd), t}
	kit.KeepIfFailed(t, "registry", s.Out.String)
	return s
}

func standaloneAt(t *testing.T, brokers string, settings ...string) standalone {
	return launchStandalone(t, "", append(settings, "kafkastore.bootstrap.servers="+brokers)...)
}

// url waits until the registry is ready.
func (s standalone) url() endpoint {
	s.t.Helper()
	return endpoint(kit.AwaitMatch(s.t, s.Out.String, `Server started, listening for requests\.\.\..*(https?://[0-9.:]+).*\n`)[1])
}

func (s standalone) visitor() visitor {
	return visitor{t: s.t, url: string(s.url()), header: http.Header{"Content-Type": {"application/json"}}}
}

// register registers schema number n, and returns its id. It outlasts a change of the leader.
func (s standalone) register(n int) (id int) {
	s.t.Helper()
	kit.Eventually(s.t, func() error {
		got, err := s.url().ask("POST", "/subjects/orders-value/versions", numbered(n))
		id = got.ID
		return err
	})
	return id
}

func (s standalone) expectID(n, want int) {
	s.t.Helper()
	if got := s.register(n); got != want {
		s.t.Fatalf("schema %d has the id %d, want %d", n, got, want)
	}
}
