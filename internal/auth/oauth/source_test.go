package oauth

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/test/kit"
)

func TestAProviderThatHangsLeavesTimeToLogInWithTheLastToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		token := newProvider(t, "one").token(t, nil)
		s, err := NewSource(settingsOf(map[string]string{tokenURL: "http://127.0.0.1/token"}),
			map[string]string{"clientId": "me", "clientSecret": "x"})
		if err != nil {
			t.Fatal(err)
		}
		s.token, s.expires = token, time.Now().Add(time.Hour)
		asked := 0
		s.fetch = func(ctx context.Context) (string, error) {
			asked++
			<-ctx.Done()
			return "", ctx.Err()
		}
		for _, want := range []int{1, 1, 2} {
			login, cancel := context.WithTimeout(t.Context(), 4*time.Second)
			if got, err := s.Token(login); got != token || login.Err() != nil || asked != want {
				t.Errorf("got the error %v, %v for the login, and %d requests; want the last token in time, and %d",
					err, login.Err(), asked, want)
			}
			cancel()
			pass(6 * time.Second)
		}
	})
}

func TestTokenIsReadFromAFile(t *testing.T) {
	p, path := newProvider(t, "one"), filepath.Join(t.TempDir(), "token")
	s, err := NewSource(settingsOf(map[string]string{tokenURL: kit.FileURL(path)}), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.CheckFile(); err == nil || !strings.Contains(err.Error(), kit.NotFound) {
		t.Errorf("a missing file: got %v, want an error that says so", err)
	}
	write(t, path, "opensesame")
	if err := s.CheckFile(); err == nil || strings.Contains(err.Error(), "opensesame") {
		t.Errorf("a file without a token: got %v, want an error without its text", err)
	}
	var last string
	for i := range 2 {
		last = p.token(t, nil)
		write(t, path, last)
		if got, err := s.Token(t.Context()); got != last {
			t.Errorf("token %d of the file is not used: %v", i+1, err)
		}
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Token(t.Context()); got != last {
		t.Errorf("the last token is gone with its file: %v", err)
	}
}
