package tls

import (
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/userfile"
	"gregor/test/kit"
)

func TestUnreadableStoreIsTriedAgainAlthoughItsStampIsTheSame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tried attempt
		loads := 0
		for _, result := range []error{&fs.PathError{Err: userfile.ErrNoAnswer}, errors.New("wrong password"), nil} {
			tried.repeatIfDue(Properties(serverStores["PEM"]), func(Settings, bool) error {
				loads++
				return result
			})
			time.Sleep(retryEvery)
		}
		if loads != 2 {
			t.Errorf("the store was loaded %d times, want 2", loads)
		}
	})
}

func TestSilentStoreKeepsItsKeysButNotALooserAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "keys.pem")
		kit.Must(t, os.WriteFile(path, []byte(read(t, "server.pem")), 0o600))
		settings := props("ssl.keystore.location", path, "ssl.keystore.type", "PEM")
		server := kit.MustGet(NewServer(Properties(settings), slog.New(slog.DiscardHandler)))
		wantRefusal := func(when string, want bool) {
			t.Helper()
			client := kit.MustGet(NewClient(Properties(trustStores["keytool's PKCS12"])))
			if err, _ := handshake(t, server, client, "localhost"); errors.Is(err, errAdmitsNobody) != want {
				t.Errorf("%s: the handshake ends with %v", when, err)
			}
		}
		answerAgain := kit.Silence(t, path)
		settings["ssl.key.password"] = "other"
		wantRefusal("with the same admission", false)
		settings["ssl.enabled.protocols"] = "TLSv1.3"
		wantRefusal("with a stricter admission", true)
		answerAgain()
		kit.Must(t, os.Rename(path, path+".away"))
		time.Sleep(retryEvery)
		wantRefusal("without the mount", true)
		kit.Must(t, os.Rename(path+".away", path))
		time.Sleep(checkEvery)
		wantRefusal("after the outage", false)
	})
}

func TestLoadDoesNotSeeAChangeThatComesMeanwhile(t *testing.T) {
	settings := props("ssl.client.auth", "required")
	var seen string
	new(attempt).repeatIfDue(Properties(settings), func(s Settings, _ bool) error {
		settings["ssl.client.auth"] = "none"
		seen = s.text("ssl.client.auth")
		return nil
	})
	if seen != "required" {
		t.Errorf("the load has seen %q", seen)
	}
}

func TestDemandForCertificatesWithABadStoreClosesAllButTheControllers(t *testing.T) {
	for _, isForControllers := range []bool{false, true} {
		settings := maps.Clone(serverStores["PEM"])
		server := kit.MustGet(NewNodeServer(Properties(settings), slog.New(slog.DiscardHandler)))
		if isForControllers {
			server.SetForControllers()
		}
		settings["ssl.truststore.location"] = file("missing")
		kit.Must(t, server.Ready())
		settings["ssl.client.auth"] = "required"
		if err := server.Ready(); (err == nil) != isForControllers {
			t.Errorf("for controllers: %v, refusal: %v", isForControllers, err)
		}
	}
}

func TestFallbackIsAllowedOnRequestExceptOnAStrictListener(t *testing.T) {
	for _, isStrict := range []bool{false, true} {
		settings := maps.Clone(serverStores["PEM"])
		settings["security.allow.fallback"] = "true"
		server := kit.MustGet(NewServer(Properties(settings), slog.New(slog.DiscardHandler)))
		if isStrict {
			server.MakeStrict()
		}
		settings["ssl.truststore.location"] = file("missing")
		settings["ssl.client.auth"] = "required"
		if err := server.Ready(); (err != nil) != isStrict {
			t.Errorf("strict: %v, refusal: %v", isStrict, err)
		}
	}
}

func TestStallDoesNotCloseAListenerWhoseChangeFailedEarlier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		settings := maps.Clone(serverStores["PEM"])
		server := kit.MustGet(NewServer(Properties(settings), slog.New(slog.DiscardHandler)))
		settings["ssl.principal.mapping.rules"] = "mistyped"
		kit.Must(t, server.Ready())
		kit.Silence(t, settings["ssl.keystore.location"])
		server.Reload()
		kit.Must(t, server.Ready())
	})
}
