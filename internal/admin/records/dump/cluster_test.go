package dump

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"gregor/internal/registry/client"
	"gregor/test/kit"
)

func TestAGuessedRegistryIsForgottenOnlyIfNoneIsThere(t *testing.T) {
	for answer, wantKept := range map[string]bool{`{"error_code":40401,"message":"Subject not found."}`: true, "no such page": false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, answer, http.StatusNotFound)
		}))
		t.Cleanup(server.Close)
		topic := Topic{Name: "t", Registry: kit.MustGet(client.New(client.Options{URLs: []string{server.URL}}))}
		topic.ForgetAbsentRegistry(t.Context())
		if isKept := topic.Registry != nil; isKept != wantKept {
			t.Errorf("after the answer %s the registry is kept: %v, want %v", answer, isKept, wantKept)
		}
	}
}
