package console

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/pages"
	"gregor/internal/admin/console/search"
	"gregor/internal/auth/login"
	"gregor/test/kit"
)

func noBroker(context.Context, string) (net.Conn, error) { return nil, errors.New("no broker") }

func newConsole(t *testing.T, mechanisms ...string) *Console {
	c, err := New(Options{Addr: "broker.invalid:1", Dial: noBroker, Mechanisms: mechanisms, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func ask(c *Console, method, address, body string, headers ...string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, address, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	c.ServeHTTP(w, r)
	return w
}

func TestCrossSiteOversizedAndExcessRequestsAreRefused(t *testing.T) {
	c := newConsole(t)
	expect := func(want int, w *httptest.ResponseRecorder) {
		t.Helper()
		if w.Code != want || !strings.Contains(w.Header().Get("Content-Security-Policy"), "frame-ancestors 'none'") {
			t.Errorf("got %d with %v, want %d", w.Code, w.Header(), want)
		}
	}
	const home = "http://localhost:1/"
	expect(200, ask(c, "GET", "http://[::1]:1/static/console.css", ""))
	expect(502, ask(c, "GET", home, ""))
	expect(403, ask(c, "GET", "http://localhost.invalid:1/", ""))
	expect(403, ask(c, "POST", home, "", "Origin", "http://localhost:2"))
	expect(403, ask(c, "GET", home, "", "Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", "iframe"))
	expect(414, ask(c, "GET", home+"?"+strings.Repeat("a", maxQueryBytes+1), ""))
	expect(400, ask(c, "POST", home+"topics", "action=create-topic&name="+strings.Repeat("a", maxFormBytes)))
	for c.streams.try() {
	}
	expect(429, ask(c, "GET", home, "", "Accept", "text/event-stream"))
	for c.admitted.try() {
	}
	expect(429, ask(c, "GET", home, ""))
	c.Close()
	expect(503, ask(c, "GET", home, ""))
}

func TestRunIsWatchedAndCancelledDuringASearch(t *testing.T) {
	c := newConsole(t)
	for _, route := range c.routes {
		if route.Path != "/balance" && route.Path != "/decommission" {
			continue
		}
		page := &pages.Request{}
		if !route.IsCostly(page, "") || !route.IsCostly(page, route.Path[1:]) {
			t.Errorf("%s makes a plan outside the slot of searches", route.Path)
		}
		if route.IsCostly(&pages.Request{Live: true}, "") || route.IsCostly(page, "cancel-run") {
			t.Errorf("an update of %s, or its cancellation, waits for the slot of searches", route.Path)
		}
	}
}

func TestTheSearchesOfScriptsDoNotShutOutABrowser(t *testing.T) {
	c := newConsole(t)
	for c.waits.try() {
	}
	for isBrowser, want := range map[bool]error{true: nil, false: errBusy} {
		req := &pages.Request{Updates: isBrowser, Finish: func(context.Context) error { return nil }}
		if _, err := c.finish(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil), req); err != want {
			t.Errorf("a request (of a browser: %v) gets the error %v, want %v", isBrowser, err, want)
		}
	}
}

// stalledResponse ignores deadlines, as a stream of HTTP/2 does while its connection is full.
type stalledResponse struct{ *httptest.ResponseRecorder }

func (stalledResponse) Write([]byte) (int, error) {
	time.Sleep(time.Minute)
	return 0, net.ErrClosed
}

func TestAStalledBrowserDoesNotDelayTheStop(t *testing.T) {
	for path, accept := range map[string]string{"/login": "text/html", "/": "text/event-stream", "/static/console.css": ""} {
		synctest.Test(t, func(t *testing.T) {
			c, r := newConsole(t, "PLAIN"), httptest.NewRequest("GET", path, nil)
			r.Header.Set("Accept", accept)
			var serving sync.WaitGroup
			defer serving.Wait()
			serving.Go(func() { c.ServeHTTP(stalledResponse{httptest.NewRecorder()}, r) })
			time.Sleep(stalledWrite)
			synctest.Wait()
			// The simulated clock would stand still while Close waits for the lock.
			if !c.serving.TryLock() {
				t.Fatalf("Close would wait for the response to %s", path)
			}
			c.serving.Unlock()
			c.Close()
		})
	}
}

func TestEveryPageNeedsALogin(t *testing.T) {
	c := newConsole(t, "PLAIN")
	for _, route := range c.routes {
		for _, method := range []string{"GET", "POST"} {
			w := ask(c, method, route.Path, "", "Cookie", c.cookie("").Name+"=guess")
			if !strings.HasPrefix(w.Header().Get("Location"), "/login") {
				t.Errorf("%s %s: status %d without a login", method, route.Path, w.Code)
			}
		}
	}
}

func TestALoginLeadsOnlyToPagesOfTheConsole(t *testing.T) {
	c := newConsole(t, "PLAIN")
	for address, want := range map[string]string{
		"/topic?name=a%26b": "/topic?name=a%26b", "/topic/records?name=a&export=csv&done=produce": "/topic/records?name=a",
		"": "/", "/logout": "/", "%": "/", "//other.invalid": "/", `/\other.invalid`: "/", "https://other.invalid/topics": "/topics",
	} {
		if got := c.wantedPage(address); got != want {
			t.Errorf("%q leads to %q, want %q", address, got, want)
		}
	}
}

func TestSlotStaysOccupiedForAsLongAsItsWorkTook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := make(slots, 1), time.Now()
		for range 2 {
			s.run(t.Context(), workCooldown, func() { <-time.After(100 * time.Millisecond) })
		}
		if took := time.Since(began); took != 300*time.Millisecond {
			t.Errorf("work, rest and work took %v", took)
		}
	})
}

func TestALogoutForgetsTheSearchesOfThatSession(t *testing.T) {
	c := newConsole(t, "PLAIN")
	logIn := func() (token string, hasSearch func() bool) {
		kafka := kit.MustGet(cluster.New("broker.invalid:1", noBroker, nil))
		token, _ = c.sessions.add("ann", login.PasswordVersion{}, kafka, nil)
		owner := search.Owner{Session: kafka}
		id := c.searches.Add(owner, search.Source{}, &search.Query{}, nil).ID
		return token, func() bool { return c.searches.Find(owner, id) != nil }
	}
	token, endedHasSearch := logIn()
	_, otherHasSearch := logIn()
	ask(c, "POST", "/logout", "", "Cookie", c.cookie(token).Name+"="+token)
	if endedHasSearch() || !otherHasSearch() {
		t.Errorf("the ended session has its search: %v, and the other: %v; want false and true", endedHasSearch(), otherHasSearch())
	}
}

func TestSessionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := sessions{searches: search.New(t.Context())}
		defer all.close()
		logIn := func(user string) string {
			<-time.After(time.Second)
			kafka, err := cluster.New("broker.invalid:1", noBroker, nil)
			if err != nil {
				t.Fatal(err)
			}
			token, ok := all.add(user, login.PasswordVersion{}, kafka, nil)
			if !ok {
				kafka.Close()
			}
			return token
		}
		idle, active, oldest := logIn("idle"), logIn("active"), logIn("greedy")
		for range maxUserSessions {
			logIn("greedy")
		}
		if all.use(oldest) != nil || all.use(idle) == nil {
			t.Error("a user with too many sessions must lose the oldest of their own")
		}
		for i := range maxSessions {
			if got, want := logIn(fmt.Sprint(i)) != "", i < maxSessions-maxUserSessions-2; got != want {
				t.Fatalf("login %d: got %v, want %v", i, got, want)
			}
		}
		for age := 20 * time.Minute; age <= sessionLife; age += 20 * time.Minute {
			<-time.After(20 * time.Minute)
			if (all.use(active) != nil) != (age < sessionLife) || age > sessionIdle && all.use(idle) != nil {
				t.Fatalf("the wrong sessions are alive after %v", age)
			}
		}
	})
}
