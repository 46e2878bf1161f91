package access

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/test/kit"
)

func TestRegistryOpensWhenItsJAASFileIsReadableAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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

func TestRegistryHasTheLoginsOfItsListenerWhileTheJAASFileIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "jaas.conf")
		live := config.NewLive(valuesOf(t,
			"listeners=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093 java.security.auth.login.config="+kit.FileURL(path)))
		log := slog.New(slog.DiscardHandler)
		set := kit.MustGet(listeners.New(listeners.Options{Live: live, Logger: log}))
		before := set.BrokerLogins.Of("SASL_PLAINTEXT")
		own := config.Listener{Name: "REGISTRY", Protocol: "PLAINTEXT", Host: "localhost"}
		g := New(Options{Live: live, Listeners: set, Own: own, Logger: log, Problems: new(health.Board)})
		defer g.Close()
		kit.Silence(t, path)
		kit.Must(t, live.Update(nil, map[string]string{"log.retention.ms": "5000"}))
		time.Sleep(time.Minute)
		if p := g.current(); p.err != nil || p.logins != before {
			t.Errorf("the registry has lost the logins: %v", p.err)
		}
	})
}
