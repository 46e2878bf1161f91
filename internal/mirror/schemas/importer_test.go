package schemas

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/registry/client"
	"gregor/internal/registry/registrytest"
	"gregor/internal/registry/rest"
	"gregor/internal/registry/subjects"
	"gregor/test/kit"
)

// testRegistry is a registry in memory, with an HTTP port.
type testRegistry struct {
	*client.Client
	t        *testing.T
	store    *registrytest.Store
	url      string
	requests atomic.Int64
	// before may change a request, or refuse it with an HTTP status.
	before func(*http.Request) (status int)
}

func startRegistry(t *testing.T) *testRegistry {
	r := &testRegistry{t: t, store: registrytest.NewStore(), before: func(*http.Request) int { return 0 }}
	api := rest.New(rest.Options{Store: r.store, DefaultLevel: "NONE"})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		r.requests.Add(1)
		if status := r.before(req); status != 0 {
			w.WriteHeader(status)
			return
		}
		api.ServeHTTP(w, req)
	}))
	t.Cleanup(server.Close)
	r.url = server.URL
	r.Client = kit.MustGet(client.New(client.Options{URLs: []string{r.url}}))
	return r
}

func start(t *testing.T) (source, target *testRegistry, i *Importer) {
	source, target = startRegistry(t), startRegistry(t)
	return source, target, kit.MustGet(New(map[string]string{client.URLKey: source.url, "max.retries": "0"}, target.store))
}

func record(name, fieldType string) client.Schema {
	return client.Schema{Text: fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":"f","type":%q}]}`, name, fieldType)}
}

func (r *testRegistry) add(subject string, s client.Schema) int32 {
	r.t.Helper()
	v, err := r.Register(r.t.Context(), subject, s, false)
	kit.Must(r.t, err)
	return v.ID
}

func (r *testRegistry) remove(subject string, version int, permanent bool) {
	r.t.Helper()
	_, err := r.Delete(r.t.Context(), subject, version, permanent)
	kit.Must(r.t, err)
}

// contents describes all versions, and the level of their subjects.
func (r *testRegistry) contents() (text string) {
	state := r.store.State()
	for v := range state.VersionsInScope(subjects.GlobalContext, subjects.All) {
		level := cmp.Or(state.Config(v.Subject).Level, "NONE")
		text += fmt.Sprintln(v.Subject, v.Number, v.ID, v.GUID, v.Deleted, level)
	}
	return text
}

func expectCopy(t *testing.T, err error, source, target *testRegistry) {
	t.Helper()
	if got, want := target.contents(), source.contents(); err != nil || got != want {
		t.Fatalf("got %v and\n%.2000swant\n%.2000s", err, got, want)
	}
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got %v, want an error with %q", err, want)
	}
}

func TestTargetFollowsVersionsDeletionsAndLevels(t *testing.T) {
	source, target, i := start(t)
	ctx := t.Context()
	for _, scope := range []string{"", ":.dev:"} {
		source.add(scope+"z/base", record("Base", "int"))
		user := record("User", "Base")
		user.References = []client.Reference{{Name: "Base", Subject: "z/base", Version: 1}}
		user.Metadata = []byte(`{"properties":{"owner":"ann"}}`)
		source.add(scope+"a", user)
	}
	source.add("b", client.Schema{Type: "PROTOBUF", Text: `syntax = "proto3"; message M { int32 f = 1; }`})
	source.add("c", record("C", "int"))
	source.add("c", record("C", "long"))
	source.remove("c", 1, false)
	kit.Must(t, source.SetLevel(ctx, "b", "FULL"))
	kit.Must(t, source.SetLevel(ctx, ":.dev:", "FORWARD"))
	kit.Must(t, i.Check(ctx))
	if len(target.store.Log()) > 0 {
		t.Fatal("Check has written to the target")
	}
	expectCopy(t, i.Copy(ctx), source, target)
	for _, subject := range []string{"new", ":.other:new"} {
		_, err := target.Register(ctx, subject, record("New", "int"), false)
		expectError(t, err, "IMPORT")
	}

	source.add("c", record("C", "string"))
	source.remove("c", 2, false)
	source.remove("a", client.AllVersions, false)
	kit.Must(t, source.ResetConfig(ctx, "b"))
	kit.Must(t, source.SetLevel(ctx, "", "BACKWARD"))
	expectCopy(t, i.Copy(ctx), source, target)
	kit.Must(t, i.Check(ctx))

	records := len(target.store.Log())
	source.remove("a", client.AllVersions, true)
	kit.Must(t, i.CopyAll(ctx))
	if got := len(target.store.Log()); got != records {
		t.Errorf("got %d records after a permanent deletion at the source, want %d as before", got, records)
	}
}

func TestOneIDMayHaveTextsWithDifferentLayout(t *testing.T) {
	source, target, i := start(t)
	batch := source.store.State().NewBatch()
	for subject, text := range map[string]string{"a": `{"type":"int"}`, "b": `{ "type": "int" }`} {
		batch.Put(&subjects.Version{Subject: subject, Number: 3, ID: 100001, Schema: subjects.Schema{Type: "AVRO", Text: text}})
	}
	kit.Must(t, source.store.Append(batch.Decision().Records...))
	expectCopy(t, i.Copy(t.Context()), source, target)
}

func TestReferencesAreImportedFirst(t *testing.T) {
	source, target, i := start(t)
	source.add("base", record("Base", "int"))
	user := record("User", "Base")
	user.References = []client.Reference{{Name: "Base", Subject: "base", Version: 1}}
	source.add("user", user)
	source.add("other", record("Other", "int"))
	source.before = func(r *http.Request) int {
		return map[string]int{"/subjects/base/versions/1": http.StatusForbidden}[r.URL.Path]
	}
	expectError(t, i.Copy(t.Context()), "subject user: the source's schema registry denies")
	if got := target.contents(); !strings.HasPrefix(got, "other") || strings.Contains(got, "user") {
		t.Errorf("got %s, want only the subject that needs no unreadable one", got)
	}
}

func TestRoundsAreCheapButFindEverything(t *testing.T) {
	source, target, i := start(t)
	for n := range 1001 {
		source.add(fmt.Sprintf("s%04d", n), record(fmt.Sprint("R", n), "int"))
	}
	source.before = func(r *http.Request) int {
		r.URL.RawQuery += "&limit=1000"
		return 0
	}
	expectCopy(t, i.CopyAll(t.Context()), source, target)
	source.add("s0900", record("R900", "long"))
	source.remove("s0800", client.AllVersions, false)
	source.requests.Store(0)
	expectCopy(t, i.Copy(t.Context()), source, target)
	if got := source.requests.Load(); got > 125 {
		t.Errorf("got %d requests in a round, want at most 125", got)
	}
	source.add("s0999", record("R1", "int")) // has no new id
	for range 1001 / oldPerRound {
		kit.Must(t, i.Copy(t.Context()))
	}
	expectCopy(t, nil, source, target)
}

func TestTargetWithOtherSchemasIsRefused(t *testing.T) {
	for want, prepare := range map[string]func(*testRegistry){
		"that the source lacks":        func(r *testRegistry) { r.add("own", record("A", "int")) },
		"id 1 in this cluster, but id": func(r *testRegistry) { r.add("b", record("B", "int")) },
		"id 1 is another schema":       func(r *testRegistry) { r.add("a", record("A", "long")) },
		"mode READWRITE":               func(r *testRegistry) { kit.Must(t, r.SetMode(t.Context(), "own", "READWRITE", false)) },
	} {
		source, target, i := start(t)
		source.add("a", record("A", "int"))
		source.add("b", record("B", "int"))
		prepare(target)
		records := len(target.store.Log())
		expectError(t, i.Check(t.Context()), want)
		expectError(t, i.Copy(t.Context()), want)
		if len(target.store.Log()) != records {
			t.Errorf("%s: the refused target was changed", want)
		}
	}
}

func TestCheckNamesTheLogin(t *testing.T) {
	source, _, i := start(t)
	source.before = func(*http.Request) int { return http.StatusUnauthorized }
	expectError(t, i.Check(t.Context()), "basic.auth.user.info")
}

func TestSubjectThatTheSourceHasRecreatedIsAnErrorUntilItIsDeletedHere(t *testing.T) {
	source, target, i := start(t)
	source.add("a", record("A", "int"))
	kit.Must(t, i.Copy(t.Context()))
	source.remove("a", 1, false)
	source.remove("a", 1, true)
	source.add("a", record("A", "long"))
	expectError(t, i.Copy(t.Context()), "version 1 has id 1 in this cluster, but id 2")
	target.remove("a", 1, false)
	target.remove("a", 1, true)
	expectCopy(t, i.Copy(t.Context()), source, target)
}

func TestEndOpensTheRegistryForGood(t *testing.T) {
	for leaveGap, gap := range map[bool]int32{false: 0, true: idGap} {
		source, target, i := start(t)
		kit.Must(t, End(t.Context(), target.store, true))
		source.add("a", record("A", "int"))
		source.add(":.dev:a", record("A", "int"))
		kit.Must(t, i.Copy(t.Context()))
		source.add("late", record("Late", "int"))
		source.before = func(*http.Request) int { // in the middle of a round, and many times
			kit.Must(t, End(t.Context(), target.store, leaveGap))
			return 0
		}
		expectError(t, i.Copy(t.Context()), "has left mode IMPORT")
		expectError(t, i.Copy(t.Context()), "has left mode IMPORT")
		for subject, want := range map[string]int32{"b": gap + 2, ":.dev:b": gap + 2, ":.unseen:b": gap + 1} {
			if got := target.add(subject, record("B", "int")); got != want {
				t.Errorf("leaveGap=%v: %s got id %d, want %d", leaveGap, subject, got, want)
			}
		}
	}
}

func TestLateFirstRoundDoesNotUndoAnEnd(t *testing.T) {
	source, target, late := start(t)
	var once atomic.Bool
	source.before = func(*http.Request) int {
		if !once.Swap(true) {
			other := kit.MustGet(New(map[string]string{client.URLKey: source.url}, target.store))
			kit.Must(t, other.Copy(t.Context()))
			kit.Must(t, End(t.Context(), target.store, false))
		}
		return 0
	}
	expectError(t, late.Copy(t.Context()), "has changed")
}
