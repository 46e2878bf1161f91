package tls

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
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
			tried.repeatIfDue(Properties(serverStores["PEM"]), func(bool) error {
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
