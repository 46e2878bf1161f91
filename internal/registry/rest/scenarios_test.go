package rest_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gregor/internal/registry/registrytest"
	"gregor/internal/registry/rest"
	"gregor/internal/registry/subjects"
)

func TestResponsesMatchTheScenarios(t *testing.T) {
	server := httptest.NewServer(registrytest.NewHandler())
	defer server.Close()
	registrytest.Run(t, server.URL)
}

// direct sends requests to a handler without a socket.
type direct struct{ http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r)
	return w.Result(), nil
}

// play runs a script of HTTP requests against a registry, and checks the responses. A line may have
// the form "request -> expected response".
func play(t *testing.T, o rest.Options, lines string) {
	t.Helper()
	registrytest.Play(t, &http.Client{Transport: direct{rest.New(o)}}, strings.ReplaceAll(lines, " -> ", "\n-> "), "")
}

func send(api http.Handler, method, path, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	api.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	return w
}

// foreign returns the _schemas record of a schema version, formatted as Karapace writes it. The
// last argument holds extra JSON fields for the record's value.
func foreign(subject string, version, id int, text, more string) subjects.Record {
	return subjects.Record{
		Key:   fmt.Appendf(nil, `{"subject": %q, "version": %d, "magic": 1, "keytype": "SCHEMA"}`, subject, version),
		Value: fmt.Appendf(nil, `{"id": %d, "schema": %q%s}`, id, text, more),
	}
}

func storeWith(t testing.TB, records ...subjects.Record) *registrytest.Store {
	store := registrytest.NewStore()
	if err := store.Append(records...); err != nil {
		t.Fatal(err)
	}
	return store
}

func fixed(n int) string { return fmt.Sprintf(`{"type":"fixed","name":"F%d","size":1}`, n) }

func referringTo(subject string) string {
	return fmt.Sprintf(`,"references":[{"name":%q,"subject":%[1]q,"version":1}]`, subject)
}

func TestOldTextsAreFoundByTheirParsedForm(t *testing.T) {
	store := storeWith(t,
		foreign("a", 1, 11, `{"name": "F", "size": 1, "type": "fixed"}`, ""),
		foreign("a", 2, 12, `no longer valid`, ""),
		foreign("p", 1, 13, `syntax="proto3"; /* c */ message M {}`, `,"schemaType":"PROTOBUF"`),
		foreign("j", 1, 14, `{ "type": "string" }`, `,"schemaType":"JSON"`))
	play(t, rest.Options{Store: store}, `
		def OLD {"name": "F", "size": 1, "type": "fixed"}
		def NEW {"type":"fixed","name":"F","size":1}
		POST /subjects/a {"schema":"@NEW"} -> 200 {"id":11,"schema":"@OLD"}
		POST /subjects/a/versions {"schema":"@NEW"} -> 200 {"id":11,"version":1}
		POST /subjects/a/versions {"schema":"\"int\""} -> 422 {"message":"~version 2"}
		POST /subjects/p/versions {"schemaType":"PROTOBUF","schema":"syntax = \"proto3\"; message M{}"} -> 200 {"id":13}
		POST /subjects/j/versions {"schemaType":"JSON","schema":"{\"type\":\"string\"}"} -> 200 {"id":14}
		GET /schemas/ids/12/schema -> 200 "no longer valid"`)
	if got := len(store.Log()); got != 4 {
		t.Errorf("the log has %d records, want only the 4 old ones", got)
	}
}
