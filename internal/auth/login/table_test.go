package login

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/test/kit"
)

const moduleOfAnn = "org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="

func TestLoginsOutlastAMissingFileAndThenFollowIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "jaas.conf")
		write := func(password string) {
			kit.Must(t, os.WriteFile(path, []byte("KafkaServer {"+moduleOfAnn+password+"; "+sasl.OAuthModule+" required; };"), 0o600))
		}
		write("old")
		var log kit.Buffer
		live := config.NewLive(parse(t, map[string]string{"sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER", sasl.LoginConfigKey: path}))
		shared := sharedOf(t, live, &log)
		table := NewTable(live, shared, shared.log)
		admits := func(password string) {
			t.Helper()
			time.Sleep(retryInterval)
			kit.Must(t, shared.Ready())
			if !plainLogin(table.Of("CLIENTS"), "ann", password) {
				t.Errorf("the %s password is refused", password)
			}
		}
		admits("old")
		kit.Must(t, os.Remove(path))
		kit.Must(t, live.Update(nil, map[string]string{"log.retention.ms": "5000"}))
		admits("old")
		admits("old")
		write("new")
		admits("new")
		shared.ReportProblems(func(p health.Problem) {
			if p.Kind == health.SettingNotApplied {
				t.Errorf("the file is back, but this is still reported: %v", p)
			}
		})
		if strings.Count(log.String(), "stay in force") != 2 {
			t.Errorf("want one warning for the logins and one for the tokens, got:\n%s", log.String())
		}
	})
}

func TestPasswordOfThePropertiesDoesNotStandInForStoredSettings(t *testing.T) {
	const key = "listener.name.clients.plain.sasl.jaas.config"
	live := config.NewLive(parse(t, map[string]string{"sasl.enabled.mechanisms": "PLAIN", key: moduleOfAnn + "revoked;"}))
	table := NewTable(live, nil, slog.New(slog.DiscardHandler))
	table.Refresh()
	kit.Must(t, live.Update(nil, map[string]string{key: "damaged"}))
	if logins := table.Of("CLIENTS"); logins.Has(sasl.Plain) {
		t.Errorf("the first client may log in with %v", logins.passwords)
	}
}

func TestListenerThatTheSettingsLackRefusesEveryLogin(t *testing.T) {
	table := NewTable(config.NewLive(parse(t, nil)), nil, slog.New(slog.DiscardHandler))
	if logins := table.Of("REMOVED"); logins == nil || !logins.refusesAll() {
		t.Errorf("got the logins %v", logins)
	}
}

func TestListenersBetweenNodesFollowThePropertiesFile(t *testing.T) {
	const first, protocols = "CLIENTS://localhost:1,FIRST://localhost:2", "FIRST:PLAINTEXT,SECOND:PLAINTEXT,CLIENTS:"
	live := config.NewLive(parse(t, map[string]string{
		"node.id": "1", "process.roles": "broker,controller", "controller.quorum.voters": "1@localhost:2",
		"listeners": first + ",SECOND://localhost:3", "controller.listener.names": "FIRST,SECOND",
		"listener.security.protocol.map": protocols + "SASL_PLAINTEXT", "sasl.enabled.mechanisms": sasl.ScramSHA256,
	}))
	shared := sharedOf(t, live, new(kit.Buffer))
	kit.Must(t, live.Update(nil, map[string]string{"listeners": first, "listener.security.protocol.map": protocols + "SSL"}))
	table := NewTable(live, shared, shared.log)
	if table.Of("CLIENTS") == nil {
		t.Error("the listener between brokers has lost its login")
	}
	if table.Of("SECOND") != nil {
		t.Error("the second listener of the controller refuses the other nodes")
	}
}

func TestSlowReadingHoldsUpOnlyTheClientsThatItMayRefuse(t *testing.T) {
	live := config.NewLive(parse(t, map[string]string{
		"listeners": "CLIENTS://localhost:1,OPEN://localhost:2", "listener.security.protocol.map": "CLIENTS:SASL_PLAINTEXT,OPEN:PLAINTEXT",
		"sasl.enabled.mechanisms": sasl.ScramSHA256,
	}))
	table := NewTable(live, nil, slog.New(slog.DiscardHandler))
	table.Serve()
	table.latest.Store(&Snapshot{Reading{Values: live.Load(), err: os.ErrNotExist}, table.Latest().byListener})
	table.mu.Lock() // A retry is reading the files.
	defer table.mu.Unlock()
	logins := make(chan *Listener)
	go func() { logins <- table.Of("CLIENTS") }()
	if kit.Receive(t, "the logins during a retry", logins).refusesAll() {
		t.Error("the previous logins are lost")
	}
	kit.Must(t, live.Update(nil, map[string]string{"log.retention.ms": "5000"}))
	go func() { logins <- table.Of("OPEN") }()
	if kit.Receive(t, "the answer for PLAINTEXT after a change", logins) != nil {
		t.Error("a PLAINTEXT listener asks for a login")
	}
}
