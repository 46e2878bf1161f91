package pages

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"gregor/internal/registry/client"
)

func TestNothingIsDeletedThroughWhatMayBeAnAlias(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/config/old":
			fmt.Fprint(w, `{"alias":"real"}`)
		case "/config/closed":
			w.WriteHeader(http.StatusForbidden)
		default:
			t.Errorf("the registry got %s %s, want only questions", r.Method, r.URL)
		}
	}))
	defer server.Close()
	registry, err := client.New(client.Options{URLs: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	for subject, want := range map[string]string{"old": "old is an alias of real", "closed": "cannot check whether"} {
		r := &Request{Schemas: &Schemas{Client: registry}, Query: url.Values{"name": {subject}}, Form: url.Values{"confirm": {subject}}}
		if err := deleteSubject(t.Context(), r); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q in it", subject, err, want)
		}
	}
}
