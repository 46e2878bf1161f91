package rest_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gregor/internal/registry/decide"
	"gregor/internal/registry/registrytest"
	"gregor/internal/registry/rest"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

func TestLargeRequestsAreRefused(t *testing.T) {
	long := func(n int) string { return strings.Repeat("x", n+1) }
	for _, fields := range []string{
		`"schema":"` + long(rest.MaxBodyBytes) + `"`,
		`"schema":"{\"type\":\"int\",\"p\":\"` + long(schema.MaxBytes) + `\"}"`,
		`"schema":"\"int\"","other":"` + long(rest.MaxBesidesSchemaBytes) + `"`,
		`"schema":"\"int\"","metadata":{"sensitive":["` + long(decide.MaxMetadataBytes) + `"]}`,
		`"schema":"\"int\"","references":[{}` + strings.Repeat(",{}", schema.MaxImports) + `]`,
	} {
		play(t, rest.Options{Store: storeWith(t)}, `POST /subjects/a/versions {`+fields+`} -> 422 {"error_code":42209}`)
	}
	play(t, rest.Options{Store: storeWith(t)}, `PUT /config/`+long(decide.MaxSubjectBytes)+` {} -> 422 {"error_code":42208}`)
}

func TestIndentationDoesNotCountTowardTheLimit(t *testing.T) {
	for typ, text := range map[string]string{"AVRO": `{%s"type":"int"}`, "JSON": `{%s"type":"string"}`, "PROTOBUF": `message M {%s}`} {
		o := rest.Options{Store: storeWith(t)}
		request := fmt.Sprintf(`{"schemaType":%q,"schema":%q}`, typ, fmt.Sprintf(text, strings.Repeat(" ", 2*schema.MaxBytes)))
		for _, path := range []string{"/subjects/a/versions", "/subjects/a", "/compatibility/subjects/a/versions"} {
			if answer := send(rest.New(o), "POST", path, request); answer.Code != http.StatusOK {
				t.Errorf("%s, %s: got %d %.200s, want 200", typ, path, answer.Code, answer.Body)
			}
		}
	}
}

func TestOnlyAStoredTextMayBeAboveTheLimit(t *testing.T) {
	padded := `{"type":"record","name":"R","fields":[],"doc":"` + strings.Repeat(" ", schema.MaxBytes) + `"}`
	o := rest.Options{Store: storeWith(t, foreign("old", 1, 1, padded, ""))}
	play(t, o, `
		PUT /config/lax {"validateNewSchemas":false} -> 200
		PUT /mode/imported {"mode":"IMPORT"} -> 200
		GET /schemas/ids/1?format=resolved -> 200`)
	for _, c := range [][3]string{
		{"/subjects/old", "", `"id":1`},
		{"/compatibility/subjects/lax/versions", "", "42209"},
		{"/subjects/imported/versions", `,"id":5,"version":1`, "42209"},
		{"/subjects/a/versions", `,"schemaTagsToAdd":[{"schemaEntity":{"entityPath":"R","entityType":"sr_record"},"tags":["t"]}]`, "42209"},
	} {
		body := send(rest.New(o), "POST", c[0], fmt.Sprintf(`{"schema":%q%s}`, padded, c[1])).Body.String()
		if !strings.Contains(body, c[2]) {
			t.Errorf("%s: got %.200s, want %s", c[0], body, c[2])
		}
	}
}

func TestCompressedBodiesAreReadUpToTheLimit(t *testing.T) {
	for padding, want := range map[int]int{0: http.StatusOK, 100_000: http.StatusOK, rest.MaxBodyBytes: http.StatusUnprocessableEntity} {
		var body bytes.Buffer
		compressor := gzip.NewWriter(&body)
		fmt.Fprintf(compressor, `{"schema":"\"int\"%s"}`, strings.Repeat(" ", padding))
		compressor.Close()
		r := httptest.NewRequest("POST", "/subjects/a/versions", &body)
		r.Header.Set("Content-Encoding", "gzip")
		w := httptest.NewRecorder()
		registrytest.NewHandler().ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("with %d spaces: got %d %s, want %d", padding, w.Code, w.Body, want)
		}
	}
}

func TestChainsAndCyclesOfReferencesEnd(t *testing.T) {
	records := []subjects.Record{foreign("cycle", 1, 500, fixed(0), referringTo("cycle")), foreign("s0", 1, 0, fixed(0), "")}
	for i := 1; i <= decide.MaxReferenceDepth; i++ {
		records = append(records, foreign(fmt.Sprint("s", i), 1, i, fixed(i), referringTo(fmt.Sprint("s", i-1))))
	}
	play(t, rest.Options{Store: storeWith(t, records...)}, `
		POST /subjects/a/versions {"schema":"[\"F0\"]"`+referringTo("cycle")+`} -> 200
		POST /subjects/b/versions {"schema":"[\"F0\"]"`+referringTo("s99")+`} -> 200
		POST /subjects/c/versions {"schema":"[\"F0\"]"`+referringTo("s100")+`} -> 422 {"error_code":42209}`)
}

// crowded returns a store in which the subject "long" has n versions. Another n subjects each use
// the schema with id 1.
func crowded(t testing.TB, n int) *registrytest.Store {
	var records []subjects.Record
	for i := 1; i <= n; i++ {
		records = append(records, foreign("long", i, i, fixed(i), ""), foreign(fmt.Sprint("s", i), 1, 1, fixed(1), ""))
	}
	return storeWith(t, records...)
}

func TestRequestsDoNotGrowWithTheRegistry(t *testing.T) {
	small, large := rest.New(rest.Options{Store: crowded(t, 3)}), rest.New(rest.Options{Store: crowded(t, 1000)})
	for _, request := range []string{
		"GET /schemas/ids/1", "GET /schemas/ids/1/versions?limit=2", "GET /schemas?limit=2", "GET /subjects?limit=2",
		"GET /subjects/long/versions/latest", "POST /subjects/long", "POST /subjects/long/versions",
	} {
		method, path, _ := strings.Cut(request, " ")
		cost := func(api http.Handler) float64 {
			return testing.AllocsPerRun(5, func() { send(api, method, path, `{"schema":"\"int\""}`) })
		}
		if got, want := cost(large), cost(small); got > 2*want {
			t.Errorf("%s: got %v allocations in the large registry, and %v in the small one", request, got, want)
		}
	}
}

func TestLongSubjectsAreDeletedInParts(t *testing.T) {
	const versions = 2000
	store := crowded(t, versions)
	api := rest.New(rest.Options{Store: store})
	var listed []any
	if err := json.Unmarshal(send(api, "GET", "/schemas?limit=5000", "").Body.Bytes(), &listed); err != nil || len(listed) != 1000 {
		t.Errorf("got %d schemas and %v, want a page of 1000", len(listed), err)
	}
	want := send(api, "DELETE", "/subjects/long", "").Body.String()
	if _, decision, err := (decide.Decider{State: store.State()}).DeleteSubject("long", true); !decision.Partial {
		t.Errorf("got %d records in one decision and %v, want a partial one", len(decision.Records), err)
	}
	got := send(api, "DELETE", "/subjects/long?permanent=true", "").Body.String()
	if got != want || store.State().Has("long", subjects.All) {
		t.Errorf("got %.100s, want all %d versions listed and gone", got, versions)
	}
}

// FuzzHandler checks that no request causes a server error or a response other than JSON. No
// request may write a record that the registry would skip when reading the schemas topic.
func FuzzHandler(f *testing.F) {
	f.Add("POST", "/subjects/:.c:b/versions?normalize=true&format=resolved", `{"schema":"[\"F1\"]"`+referringTo(":.:a")+`}`)
	f.Add("POST", "/subjects/a/versions",
		`{"version":-1,"id":null,"metadata":{"tags":{"a":["b"]}},"ruleSet":{"domainRules":[{"name":"r","type":"T"}]}}`)
	f.Add("POST", "/subjects/a/versions/1/tags",
		`{"tagsToAdd":[{"schemaEntity":{"entityPath":"F1","entityType":"sr_record"},"tags":["t"]}]}`)
	f.Add("PUT", "/contexts/c/config/a%2F", `{"alias":"b","compatibility":"none","defaultMetadata":{}}`)
	f.Add("PUT", "/mode?force=true", `{"mode":"IMPORT"}`)
	f.Add("GET", "/schemas?subjectPrefix=:*:a&aliases=true&offset=1", "")
	f.Add("GET", "/schemas/ids/1?subject=:.c&findTags=*", "")
	f.Add("DELETE", "/subjects/a/versions/latest", "")
	f.Fuzz(func(t *testing.T, method, path, body string) {
		r, err := http.NewRequest(method, path, strings.NewReader(body))
		if err != nil {
			return
		}
		w := httptest.NewRecorder()
		rest.New(rest.Options{Store: storeWith(t, foreign("a", 1, 1, fixed(1), ""), foreign(":.c:a", 1, 1, fixed(2), ""))}).ServeHTTP(w, r)
		isJSON := w.Code == http.StatusNoContent || json.Valid(w.Body.Bytes())
		if w.Code >= http.StatusInternalServerError || !isJSON || w.Header().Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("got %d %v %s", w.Code, w.Header(), w.Body)
		}
	})
}

// BenchmarkGetByID measures GET /schemas/ids/N. The baseline is an HTTP handler that only writes a
// prepared copy of the same response.
func BenchmarkGetByID(b *testing.B) {
	for _, size := range []int{500, 10_000} {
		store := crowded(b, 10_000)
		if err := store.Append(foreign("a", 1, 20_000, strings.Repeat(`"a field",`, size/10), "")); err != nil {
			b.Fatal(err)
		}
		const path = "/schemas/ids/20000"
		api := rest.New(rest.Options{Store: store})
		answer := send(api, "GET", path, "")
		bare := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header()["Content-Type"] = answer.Header()["Content-Type"]
			w.Header()["Content-Length"] = answer.Header()["Content-Length"]
			w.Write(answer.Body.Bytes())
		})
		b.Run(fmt.Sprint(size, "/bare"), func(b *testing.B) { benchmarkGet(b, bare, path) })
		b.Run(fmt.Sprint(size, "/registry"), func(b *testing.B) { benchmarkGet(b, api, path) })
	}
}

func benchmarkGet(b *testing.B, handler http.Handler, path string) {
	server := httptest.NewServer(handler)
	defer server.Close()
	b.ReportAllocs()
	for b.Loop() {
		response, err := server.Client().Get(server.URL + path)
		if err != nil || response.StatusCode != http.StatusOK {
			b.Fatal(response, err)
		}
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
}

// BenchmarkRegister registers new schemas under a subject that already has 10,000 versions.
func BenchmarkRegister(b *testing.B) {
	id := 10_000
	api := rest.New(rest.Options{Store: crowded(b, id), DefaultLevel: "NONE"})
	for b.Loop() {
		id++
		if w := send(api, "POST", "/subjects/long/versions", fmt.Sprintf(`{"schema":%q}`, fixed(id))); w.Code != http.StatusOK {
			b.Fatal(w.Body)
		}
	}
}
