package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"gregor/internal/registry/client"
	"gregor/internal/registry/serde"
)

func TestOnlyTheOwnRegistryGetsThePasswordOfASession(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		fmt.Fprintf(w, "[%q]", user+":"+password)
	}))
	defer server.Close()
	for own, want := range map[bool]string{true: "alice:secret", false: ":"} {
		registry := &Registry{Options: client.Options{URLs: []string{server.URL}}, Own: own}
		schemas, err := registry.forUser("alice", "secret", serde.NewCache(schemaCacheBytes))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := schemas.Subjects(t.Context(), "", false); err != nil || got[0] != want {
			t.Errorf("own=%v: the registry has seen %q (%v), want %q", own, got, err, want)
		}
	}
}
