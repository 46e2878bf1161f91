package tls

import (
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"testing"
	"time"

	"gregor/internal/base/userfile"
	"gregor/test/kit"
)

func TestUnreadableStoreIsTriedAgainAlthoughItsStampIsTheSame(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		var tried attempt
		loads := 0
		for _, result := range []error{&fs.PathError{Err: userfile.ErrNoAnswer}, errors.New("wrong password"), nil} {
			tried.repeatIfDue(Properties(serverStores["PEM"]), slog.New(slog.DiscardHandler), func() error {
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
	kit.Bubble(t, func(t *testing.T) {
		settings := maps.Clone(serverStores["PEM"])
		server := kit.MustGet(NewServer(Properties(settings), slog.New(slog.DiscardHandler)))
		wantRefusal := func(when string, want bool) {
			t.Helper()
			server.FollowSettings()
			client := kit.MustGet(NewClient(Properties(trustStores["keytool's PKCS12"])))
			if err, _ := handshake(t, server, client, "localhost"); errors.Is(err, errAdmitsNobody) != want {
				t.Errorf("%s: the handshake ends with %v", when, err)
			}
		}
		answerAgain := kit.Silence(t, settings["ssl.keystore.location"])
		settings["ssl.key.password"] = "other"
		wantRefusal("with the same admission", false)
		settings["ssl.enabled.protocols"] = "TLSv1.3"
		wantRefusal("with a stricter admission", true)
		answerAgain()
		wantRefusal("after the outage", false)
	})
}
