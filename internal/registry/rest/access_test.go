package rest_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"gregor/internal/registry"
	"gregor/internal/registry/rest"
)

var errDenied = errors.New("denied")

// user is a fake for the registry's access control. It accepts every request, and also acts as the
// authenticated caller.
type user struct {
	may     func(registry.Operation, string) bool
	denials int
	changes []registry.Change
}

func (u *user) Admit(http.ResponseWriter, *http.Request) (registry.Caller, bool) { return u, true }
func (u *user) May(op registry.Operation, subject string) bool                   { return u.may(op, subject) }
func (u *user) Changed(c registry.Change)                                        { u.changes = append(u.changes, c) }

func (u *user) Check(op registry.Operation, subject string) error {
	if u.May(op, subject) {
		return nil
	}
	u.denials++
	return fmt.Errorf("%w: %s", errDenied, subject)
}

func owner() *user {
	return &user{may: func(_ registry.Operation, subject string) bool { return strings.HasPrefix(subject, "own") }}
}

func TestEachRouteNeedsItsPermissionBeforeItLooks(t *testing.T) {
	const s, v = "/subjects/s", "/subjects/s/versions"
	for needed, requests := range map[registry.Operation][]string{
		registry.Read: {
			"POST " + s, "GET " + s + "/metadata", "GET " + v, "GET " + v + "/1", "GET " + v + "/1/schema", "GET " + v + "/1/referencedby",
			"POST " + v + "/1/tags", "POST /compatibility" + v,
			"POST /compatibility" + v + "/1", "GET /schemas/ids/1", "GET /schemas/ids/1/schema",
			"GET /schemas/ids/1/subjects", "GET /schemas/ids/1/versions", "GET /schemas/guids/095d71cf-1255-6b9d-5e33-0ad575b3df5d",
		},
		registry.Write:           {"POST " + v, "POST " + v + "/1/tags"},
		registry.Delete:          {"DELETE " + s, "DELETE " + v + "/1", "DELETE /contexts/c"},
		registry.DescribeConfigs: {"GET /config", "GET /config/s", "GET /mode", "GET /mode/s"},
		registry.AlterConfigs: {
			"PUT /config", "PUT /config/s", "PUT /mode", "PUT /mode/s",
			"DELETE /config", "DELETE /config/s", "DELETE /mode", "DELETE /mode/s",
		},
	} {
		u := &user{may: func(op registry.Operation, _ string) bool { return op != needed }}
		for _, request := range requests {
			for _, store := range []rest.Store{storeWith(t), storeWith(t, foreign("s", 1, 1, `"string"`, ""))} {
				play(t, rest.Options{Store: store, Guard: u}, request+` {} -> 403 {"error_code":40301}`)
			}
		}
	}
}

func TestForbiddenSubjectsCannotBeReachedIndirectly(t *testing.T) {
	store := storeWith(t,
		foreign("hidden", 1, 1, fixed(1), ""),
		foreign("hidden", 2, 2, `"string"`, ""),
		foreign("own", 1, 2, `"string"`, ""),
		foreign("own-outer", 1, 3, `["F1"]`, referringTo("hidden")),
		foreign("hidden-outer", 1, 4, `"int"`, referringTo("own")),
		foreign(":.hidden:own-too", 1, 9, `"string"`, ""))
	play(t, rest.Options{Store: store}, `PUT /config/own-alias {"alias":"hidden"} -> 200`)
	o := rest.Options{Store: store, Guard: owner()}
	play(t, o, `
		GET /subjects?limit=1 -> 200 ["own"]
		GET /schemas?subjectPrefix=:*:&aliases=true -> 200 [{"id":2},{"id":3}]
		GET /contexts -> 200 ["."]
		GET /schemas/ids/2?subject=hidden -> 200 {"subject":"own"}
		GET /schemas/ids/2/subjects -> 200 ["own"]
		GET /schemas/guids/095d71cf-1255-6b9d-5e33-0ad575b3df5d/ids -> 200 [{"context":"."}]
		GET /schemas/ids/1?subject=own -> 403
		GET /schemas/ids/9?subject=own-too -> 403
		GET /schemas/ids/3 -> 200
		GET /schemas/ids/3?format=resolved -> 403
		GET /subjects/own/versions/1/referencedby -> 200 []
		DELETE /subjects/own -> 422 {"message":"~another schema"}
		GET /subjects/own-too/versions/1 -> 404
		GET /contexts/hidden/subjects/own-too/versions/1 -> 403
		GET /subjects/:.:own/versions/1 -> 200
		GET /subjects/own-alias/versions/1 -> 403
		PUT /config/own {"alias":"hidden"} -> 403
		POST /subjects/own-new/versions {"schema":"\"F1\""`+referringTo("own-outer")+`} -> 403
		POST /compatibility/subjects/own/versions?verbose=true {"schema":"\"F1\""`+referringTo("missing")+`} -> 403
		PUT /mode/own-new {"mode":"IMPORT"} -> 200
		POST /subjects/own-new/versions {"schema":"\"long\"","id":50} -> 403`)
	if body := send(rest.New(o), "GET", "/schemas/ids/1", "").Body.String(); strings.Contains(body, "hidden") {
		t.Errorf("the denial names the subject: %s", body)
	}
}

func TestOnePermissionDoesNotImplyAnother(t *testing.T) {
	store := storeWith(t, foreign("a", 1, 1, fixed(1), ""), foreign("gone", 1, 2, fixed(2), `,"deleted":true`))
	u := &user{may: func(op registry.Operation, _ string) bool { return op == registry.Write || op == registry.AlterConfigs }}
	play(t, rest.Options{Store: store, Guard: u}, `
		POST /subjects/a/versions {} -> 403
		PUT /mode/gone {"mode":"IMPORT"} -> 403
		PUT /mode/a?force=true {"mode":"IMPORT"} -> 200
		POST /subjects/a/versions {"schema":"\"int\"","id":5,"version":1} -> 403`)
	if u.denials != 3 {
		t.Errorf("got %d recorded denials, want 3", u.denials)
	}
}

func TestChangesAndAttemptsAreAuditedWithoutTexts(t *testing.T) {
	u := owner()
	play(t, rest.Options{Store: storeWith(t), Guard: u}, `
		POST /subjects/own/versions {"schema":"\"int\""} -> 200
		POST /subjects/own/versions {"schema":"\"int\""} -> 200
		POST /subjects/own {"schema":"\"int\""} -> 200
		POST /subjects/own/versions {"schema":"\"secret\""} -> 422
		PUT /config/own {"compatibility":"NONE","defaultMetadata":{"properties":{"a":"secret"}}} -> 200
		DELETE /subjects/own/versions/latest -> 200
		DELETE /subjects/other?permanent=true -> 403`)
	var got []string
	for _, change := range u.changes {
		got = append(got, fmt.Sprint(change))
	}
	want := []string{
		"{RegisterSchema own map[id:1 type:AVRO version:1] <nil>}",
		"{RegisterSchema own map[] error 42201}",
		"{AlterSchemaConfig own map[compatibility:NONE defaultMetadata:changed] <nil>}",
		"{DeleteSchemaVersion own map[version:1] <nil>}",
		"{DeleteSubject other map[permanent:true] denied: other}",
	}
	if !slices.Equal(got, want) || !errors.Is(u.changes[4].Err, errDenied) {
		t.Errorf("got %q, want %q, the last with the caller's own error", got, want)
	}
}

func TestWithACLsNoContextAnswersForTheDefaultOne(t *testing.T) {
	store := storeWith(t, foreign("real", 1, 1, `"int"`, ""),
		foreign(":.x:orders", 1, 1, `"long"`, ""), foreign(":.x:orders", 2, 2, `"float"`, ""))
	play(t, rest.Options{Store: store}, `GET /schemas/ids/1?subject=orders -> 200 {"subject":":.x:orders"}`)
	u := &user{may: func(_ registry.Operation, subject string) bool { return subject != "real" }}
	play(t, rest.Options{Store: store, HasACLs: true, Guard: u}, `GET /schemas/ids/1?subject=orders -> 403`)
	play(t, rest.Options{Store: store, HasACLs: true}, `
		GET /schemas/ids/1?subject=orders -> 200 {"subject":"real"}
		GET /schemas/ids/1?subject=:.x:orders -> 200 {"subject":":.x:orders"}
		GET /schemas/ids/2?subject=orders -> 200 {"subject":":.x:orders"}
		GET /subjects/orders/versions/latest -> 404
		POST /subjects/orders {"schema":"\"long\""} -> 404
		DELETE /subjects/real -> 200
		DELETE /subjects/real?permanent=true -> 200
		GET /schemas/ids/1?subject=orders -> 404`)
}

func TestAGUIDNamesOneSchemaInAllContexts(t *testing.T) {
	play(t, rest.Options{Store: storeWith(t)}, `
		def BOTH {"type":"string","title":"x"}
		POST /subjects/:.prod:a/versions {"schemaType":"JSON","schema":"@BOTH"} -> 200
		POST /subjects/b/versions {"schema":"@BOTH"} -> 422 {"error_code":42205}
		POST /subjects/b/versions {"schemaType":"JSON","schema":"@BOTH"} -> 200`)
}

func TestTagsAndMessagesDoNotQuoteAHiddenReference(t *testing.T) {
	store := storeWith(t,
		foreign("hidden", 1, 1, `{"type":"record","name":"H","fields":[{"name":"diagnosis","type":"int","confluent:tags":["PII"]}]}`, ""),
		foreign("own", 1, 2, `{"type":"array","items":"H"}`, referringTo("hidden")))
	const probe = `{"type":"array","items":{"type":"record","name":"H","fields":[]}}`
	for _, c := range [][3]string{
		{"GET", "/subjects/own/versions/1?findTags=*"},
		{"POST", "/compatibility/subjects/own/versions?verbose=true"},
		{"POST", "/subjects/own/versions"},
		{"POST", "/subjects/own/versions", `,"propagateSchemaTags":true`},
	} {
		for guard, want := range map[rest.Guard]bool{nil: true, owner(): false} {
			api := rest.New(rest.Options{Store: store, Guard: guard, DefaultLevel: "FULL"})
			body := send(api, c[0], c[1], fmt.Sprintf(`{"schema":%q%s}`, probe, c[2])).Body.String()
			if strings.Contains(body, "diagnosis") != want {
				t.Errorf("%s: got %s; should it name the field: %v", c, body, want)
			}
		}
	}
}
