package access

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/test/kit"
)

func TestRegistryOpensWhenItsJAASFileIsReadableAgain(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "jaas.conf")
		kit.Must(t, os.WriteFile(path, []byte("KafkaServer {"), 0o600))
		v := valuesOf(t, "listeners=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093 java.security.auth.login.config="+kit.FileURL(path))
		g := New(Options{
			Live:     config.NewLive(v),
			Own:      config.Listener{Name: "REGISTRY", Protocol: "PLAINTEXT", Host: "localhost"},
			Logger:   slog.New(slog.DiscardHandler),
			Problems: new(health.Board),
		})
		defer g.Close()
		if g.current().err == nil {
			t.Fatal("the registry is open with half a file")
		}
		kit.Must(t, os.WriteFile(path, []byte("KafkaServer { org.apache.kafka.common.security.scram.ScramLoginModule required; };"), 0o600))
		time.Sleep(time.Second)
		kit.Must(t, g.current().err)
	})
}
