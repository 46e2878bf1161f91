package standalone

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/test/kit"
)

func TestUsersOutlastASilentPasswordFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &passwordFile{path: filepath.Join(t.TempDir(), "passwords"), log: slog.New(slog.DiscardHandler)}
		kit.Must(t, os.WriteFile(f.path, []byte("ann: secret"), 0o600))
		kit.Must(t, f.read())
		kit.Must(t, os.Remove(f.path))
		answerAgain := kit.Silence(t, f.path)
		if !f.user("ann").hasPassword("secret") {
			t.Error("the silence has locked a user out")
		}
		answerAgain()
		time.Sleep(rereadAfter)
		if f.user("ann").hasPassword("secret") {
			t.Error("the user of a deleted file gets in")
		}
	})
}
