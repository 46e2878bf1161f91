package standalone

import (
	"encoding/base64"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/test/kit"
)

// served is the status of a request that has reached the API.
const served = http.StatusNoContent

const users = `plain: changeme, user, admin
obscured: OBF:1v2j1uum1xtv1zej1zer1xtn1uvk1v1v,admin
hashed: MD5:5f4dcc3b5aa765d61d8327deb882cf99,admin
crypted: CRYPT:adpexzg3FUZAk,admin
empty: ,admin
guest: guest,other
nobody: nobody
`

// guarded is a Server whose API answers each request with the status served.
type guarded struct {
	t         *testing.T
	handler   http.Handler
	passwords string
}

func withLogins(t *testing.T, settings string) guarded {
	dir := filepath.ToSlash(t.TempDir())
	kit.Must(t, os.WriteFile(dir+"/users", []byte(users), 0o600))
	kit.Must(t, os.WriteFile(dir+"/jaas", []byte(`R { `+fileModules[1]+` required file="`+dir+`/users"; };`), 0o600))
	s, _, err := read("authentication.method=BASIC authentication.realm=R "+settings, "-Djava.security.auth.login.config="+dir+"/jaas")
	kit.Must(t, err)
	server := kit.MustGet(NewServer(s, slog.New(slog.DiscardHandler)))
	t.Cleanup(server.Close)
	api := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(served) })
	return guarded{t, server.guard(api, nil), dir + "/users"}
}

func as(login string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(login))
}

func (g guarded) expect(request string, want int, headers ...string) http.Header {
	g.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	g.handler.ServeHTTP(w, r)
	if w.Code != want {
		g.t.Errorf("%s with %q: the status is %d, want %d", request, headers, w.Code, want)
	}
	return w.Header()
}

func TestALoginNeedsTheCurrentPasswordAndARole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := withLogins(t, "authentication.roles=admin,root authentication.skip.paths=/,/schemas/*")
		for login, want := range map[string]int{
			"plain:changeme": served, "obscured:password": served, "hashed:password": served, "guest:guest": 403, "nobody:nobody": 403,
			"plain:wrong": 401, "unknown:": 401, "empty:": 401, "crypted:CRYPT:adpexzg3FUZAk": 401,
			"hashed:MD5:5f4dcc3b5aa765d61d8327deb882cf99": 401,
		} {
			g.expect("GET /subjects", want, as(login))
		}
		for path, want := range map[string]int{"/": served, "/schemas": served, "/schemas/ids/1": served, "/schemasx": 401, "/mode": 401} {
			g.expect("GET "+path, want)
		}
		// The API takes this path for the subject open/x|y, which is not below /subjects/open.
		withLogins(t, skipKey+"=/subjects/open/*").expect("GET /subjects/open%2Fx|y/versions", 401)
		withLogins(t, "").expect("GET /", served, as("guest:guest"))
		withLogins(t, "").expect("GET /", 403, as("nobody:nobody"))
		withLogins(t, "authentication.roles=**").expect("GET /", served, as("nobody:nobody"))

		kit.Must(t, os.WriteFile(g.passwords, []byte("plain: new,root"), 0o600))
		time.Sleep(rereadAfter)
		g.expect("GET /subjects", 401, as("plain:changeme"))
		g.expect("GET /subjects", served, as("plain:new"))
		kit.Must(t, os.Remove(g.passwords))
		time.Sleep(rereadAfter)
		g.expect("GET /subjects", 401, as("plain:new"))
	})
}

func TestAnEmptyTrustStoreDoesNotAdmitTheCertificatesOfPublicAuthorities(t *testing.T) {
	keys := kit.NewAuthority(t).Issue("registry", time.Now().Add(time.Hour))
	for clientAuth, isRefused := range map[string]bool{"REQUIRED": true, "NONE": false} {
		s, _, err := ReadSettings(map[string]string{
			bootstrapKey: "kafka:9092", "listeners": "https://:1", "ssl.keystore.type": "PEM", "ssl.keystore.location": keys,
			"ssl.truststore.location": "", "ssl.client.authentication": clientAuth,
		}, nil)
		kit.Must(t, err)
		server, err := NewServer(s, slog.New(slog.DiscardHandler))
		if err == nil {
			server.Close()
		}
		if (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "ssl.truststore.location is empty") {
			t.Errorf("%s: the error is %v, want a refusal of the trust store: %t", clientAuth, err, isRefused)
		}
	}
}

func TestOnlyPagesOfAllowedOriginsGetCORSHeaders(t *testing.T) {
	g := withLogins(t, "access.control.allow.origin=http://*.shop.test access.control.allow.methods=GET,PUT")
	const page, other = "Origin: http://ui.shop.test", "Origin: http://ui.shop.test.other.test"
	const preflight = "Access-Control-Request-Method: "
	login := as("guest:guest")
	for _, c := range []struct {
		method  string
		headers []string
		status  int
		allowed bool
	}{
		{"GET", []string{page, login}, served, true},
		{"GET", []string{page, preflight + "GET"}, 401, true},
		{"OPTIONS", []string{page, preflight + "PUT"}, 200, true},
		{"OPTIONS", []string{page, preflight + "POST"}, 200, false},
		{"OPTIONS", []string{other, preflight + "PUT"}, 401, false},
		{"POST", []string{other, login, "Sec-Fetch-Site: cross-site"}, 403, false},
		{"POST", []string{other, login, "Sec-Fetch-Site: same-origin"}, served, false},
	} {
		got := g.expect(c.method+" /subjects", c.status, c.headers...).Get("Access-Control-Allow-Origin")
		if (got != "") != c.allowed {
			t.Errorf("%+v: the allowed origin is %q", c, got)
		}
	}
	named := withLogins(t, hostsKey+"=registry.test")
	named.expect("GET http://registry.test/", served, login)
	named.expect("GET http://other.test/", 403, login)
}

func FuzzAStoredPasswordIsNeverEmpty(f *testing.F) {
	for _, stored := range []string{"", "OBF:", "OBF:U", "OBF:1v2jU0xyz", "MD5:", "MD5:00"} {
		f.Add(stored)
	}
	f.Fuzz(func(t *testing.T, stored string) {
		if (user{digest: digestOf(stored)}).hasPassword("") && !strings.EqualFold(stored, "MD5:d41d8cd98f00b204e9800998ecf8427e") {
			t.Errorf("%q accepts an empty password", stored)
		}
	})
}
