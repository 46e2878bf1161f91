package oauth

import (
	"crypto/elliptic"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"gregor/internal/base/health"
	"gregor/internal/base/userfile"
	"gregor/internal/base/vfs"
	"gregor/test/kit"
)

// falseServer is an in-memory identity provider, so that tests can use a simulated clock.
type falseServer struct {
	mu     sync.Mutex
	answer string // the response body; "" simulates an outage
	hangs  bool
	asked  int
	log    kit.Buffer
}

func (s *falseServer) RoundTrip(req *http.Request) (*http.Response, error) {
	s.mu.Lock()
	s.asked++
	answer, hangs := s.answer, s.hangs
	s.mu.Unlock()
	if hangs {
		<-req.Context().Done()
	}
	if answer == "" || hangs {
		return nil, errors.New("it is down")
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(answer))}, nil
}

func (s *falseServer) set(answer string, hangs bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer, s.hangs = answer, hangs
}

// requests returns the number of requests that the server has received since the last call.
func (s *falseServer) requests() int {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.asked
	s.asked = 0
	return n
}

// started returns a running Checker that fetches its keys from s.
func (s *falseServer) started(t *testing.T, old *Checker, props map[string]string) *Checker {
	c := checker(t, "http://127.0.0.1/keys", props)
	c.keys().client.Transport = s
	if err := c.Open(old, slog.New(slog.NewTextHandler(&s.log, nil))); err != nil {
		t.Fatal(err)
	}
	c.Start()
	old.Close(c)
	synctest.Wait()
	return c
}

// pass advances the simulated clock.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func accepts(t *testing.T, c *Checker, p provider) bool {
	_, _, err := c.Check(p.token(t, nil))
	return err == nil
}

func TestKeysAreFetchedAtTheStartWithGrowingPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, server := newProvider(t, "one"), &falseServer{}
		c := server.started(t, nil, nil)
		pass(30 * time.Second)
		if n := server.requests(); n != 9 { // after 0, 0.1, 0.3, 0.7, 1.5, 3.1, 6.3, 12.7 and 22.7 seconds
			t.Errorf("got %d requests in 30 seconds, want 9", n)
		}
		if err := c.Ready(); !strings.Contains(fmt.Sprint(err), "it is down") {
			t.Errorf("without keys: got %v, want the reason", err)
		}
		server.set(setOf(), false)
		pass(10 * time.Second)
		if err := c.Ready(); !errors.Is(err, errNoUsableKey) {
			t.Errorf("with an empty set: got %v, want that it has no key", err)
		}
		server.set(p.keys(), false)
		pass(10 * time.Second)
		server.requests()
		if err := c.Ready(); err != nil || !accepts(t, c, p) || server.requests() != 0 {
			t.Errorf("got %v, want that a token is accepted without a request", err)
		}
		if log := server.log.String(); strings.Count(log, "WARN") != 2 || strings.Count(log, "INFO") != 1 {
			t.Errorf("want one line for each of the three states, got:\n%s", log)
		}
	})
}

func TestRemovedKeysStopWorkingAndFailuresKeepTheLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second, server := newProvider(t, "one"), newProvider(t, "two"), &falseServer{}
		server.set(first.keys(), false)
		c := server.started(t, nil, nil)
		for _, broken := range []string{"", "no JSON", `{"error":"x"}`, strings.Repeat(" ", maxResponseBytes) + second.keys()} {
			server.set(broken, false)
			c = server.started(t, c, map[string]string{"sasl.login.read.timeout.ms": fmt.Sprint(len(broken) + 1)})
			if server.requests() == 0 || !accepts(t, c, first) || c.Ready() != nil {
				t.Errorf("after the answer %.10q and a change of settings the last keys are gone", broken)
			}
		}
		server.set(second.keys(), false)
		pass(time.Second)
		server.set(first.keys(), false)
		pass(time.Hour)
		if accepts(t, c, second) || !accepts(t, c, first) {
			t.Error("after an hour the removed key works, or the new one does not")
		}
		server.set(setOf(), false)
		pass(time.Hour)
		if accepts(t, c, first) {
			t.Error("a key works although the provider has none")
		}
	})
}

func TestUnknownKeysAreLookedForButNotOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second, stranger, server := newProvider(t, "one"), newProvider(t, "two"), newProvider(t, "three"), &falseServer{}
		server.set(first.keys(), false)
		c := server.started(t, nil, nil)
		server.set(second.keys(), false)
		if !accepts(t, c, second) {
			t.Error("a new key is not found at once")
		}
		for answer, most := range map[string]int{second.keys(): 3, "": 9} {
			server.set(answer, false)
			server.requests()
			token := stranger.token(t, nil)
			for range 300 {
				_, _, _ = c.Check(token)
				pass(100 * time.Millisecond)
			}
			if n := server.requests(); n == 0 || n > most {
				t.Errorf("300 unknown keys in 30 seconds, with the answer %.10q: got %d requests, want 1 to %d", answer, n, most)
			}
		}
	})
}

func TestProviderThatHangsStallsOnlyUnknownKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known, stranger, server := newProvider(t, "one"), newProvider(t, "two"), &falseServer{}
		server.set(known.keys(), false)
		c := server.started(t, nil, nil)
		server.set("", true)
		var asking sync.WaitGroup
		asking.Go(func() { accepts(t, c, stranger) })
		synctest.Wait()
		began := time.Now()
		if !accepts(t, c, known) || time.Since(began) != 0 {
			t.Errorf("a known key is refused, or has waited %v", time.Since(began))
		}
		if accepts(t, c, stranger) || time.Since(began) != maxFetchWait {
			t.Errorf("a second unknown key has waited %v, want %v", time.Since(began), maxFetchWait)
		}
		c.Close(nil)
		asking.Wait()
		if time.Since(began) != maxFetchWait {
			t.Errorf("Close has not ended the request, which took %v", time.Since(began))
		}
	})
}

func TestSkippedKeyIsNamedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, good := ecKey(t, elliptic.P256())
		server := &falseServer{}
		server.set(setOf(good, object{"kty": "AKP", "kid": "future"}, with(good, object{"use": "enc"})), false)
		server.started(t, nil, nil)
		pass(3 * time.Hour)
		if log := server.log.String(); server.requests() != 4 || strings.Count(log, "\n") != 1 || !strings.Contains(log, "future") {
			t.Errorf("want one warning about the unknown key in four requests, got:\n%s", log)
		}
	})
}

func inUTF16(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// asSaved returns variants of text that editors and shells produce: with various line endings, with
// a byte order mark, and in UTF-16.
func asSaved(text string) []string {
	const mark = "\ufeff"
	return []string{text + "\n", mark + text + "\r\n", "\r" + text + "\r", inUTF16(mark+text+"\r\n", binary.LittleEndian),
		inUTF16(mark+text, binary.BigEndian)}
}

func TestFilesAndAnswersAreReadAsPeopleSaveThem(t *testing.T) {
	p := newProvider(t, "one")
	token := p.token(t, nil)
	for i := range asSaved("") {
		keys := write(t, filepath.Join(t.TempDir(), "keys.json"), asSaved(p.keys())[i])
		if !accepts(t, checker(t, keys, nil), p) {
			t.Errorf("form %d of a file of keys is not read", i)
		}
		c := checker(t, "http://127.0.0.1/keys", nil)
		c.keys().client.Transport = &falseServer{answer: asSaved(p.keys())[i]}
		if !accepts(t, c, p) {
			t.Errorf("form %d of an answer with keys is not read", i)
		}
		source, err := NewSource(settingsOf(map[string]string{tokenURL: write(t, filepath.Join(t.TempDir(), "token"), asSaved(token)[i])}),
			nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := source.Token(t.Context()); got != token || source.CheckFile() != nil {
			t.Errorf("form %d of a token file: got %q and %v", i, got, err)
		}
		e := endpoint{
			address: c.keys().address, client: &http.Client{
				Transport: &falseServer{answer: asSaved(`{"access_token":"` + token + `"}`)[i]},
			},
		}
		if got, err := e.token(t.Context()); got != token {
			t.Errorf("form %d of an answer with a token: got %q and %v", i, got, err)
		}
	}
}

func TestKeyFileIsValidatedAndReloaded(t *testing.T) {
	first, second, dir := newProvider(t, "one"), newProvider(t, "two"), t.TempDir()
	open := func(url string) (*Checker, error) {
		c := checker(t, url, nil)
		return c, c.Open(nil, slog.New(slog.DiscardHandler))
	}
	write(t, filepath.Join(dir, "my keys"), first.keys())
	write(t, filepath.Join(dir, "as%20written"), first.keys())
	onLocalhost := strings.Replace(kit.FileURL(dir), "//", "//localhost", 1)
	for url, want := range map[string]string{
		kit.FileURL(dir) + "/my%20keys":                     "",
		"FILE:" + dir + "/my keys":                          "",
		onLocalhost + "/as%20written":                       "",
		kit.FileURL(dir) + "/missing":                       kit.NotFound,
		kit.FileURL(dir):                                    "not a regular file",
		write(t, filepath.Join(dir, "other"), "opensesame"): "not a set of keys",
		write(t, filepath.Join(dir, "empty"), setOf()):      "no key that can verify",
	} {
		if _, err := open(url); (err == nil) != (want == "") ||
			err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "opensesame")) {
			t.Errorf("%s: got %v, want the error %q", url, err, want)
		}
	}
	// Kubernetes updates a file by replacing it. That must be noticed even if the size and
	// modification time stay the same.
	path, next := filepath.Join(dir, "keys"), filepath.Join(dir, "next")
	url := write(t, path, first.keys())
	write(t, next, second.keys())
	same := time.Now()
	errs := []error{os.Chtimes(path, same, same), os.Chtimes(next, same, same)}
	c, err := open(url)
	if err := errors.Join(append(errs, err, os.Rename(next, path))...); err != nil {
		t.Fatal(err)
	}
	if accepts(t, c, first) || !accepts(t, c, second) {
		t.Error("the replaced file is not read")
	}
	write(t, path, "{")
	if !accepts(t, c, second) {
		t.Error("a half-written file takes the last keys away")
	}
}

func TestASecretKeyOfAServerVerifiesNothing(t *testing.T) {
	c := checker(t, "http://127.0.0.1/keys", nil)
	secret := make([]byte, 32)
	c.keys().client.Transport = &falseServer{answer: setOf(object{"kty": "oct", "kid": "k", "k": b64(secret)})}
	if _, _, err := c.Check(sign(t, "HS256", secret, nil)); !strings.Contains(fmt.Sprint(err), "must be in a file") {
		t.Errorf("got %v, want that the key is skipped", err)
	}
}

func TestProviderThatFailsIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, server := newProvider(t, "one"), &falseServer{}
		c := server.started(t, nil, nil)
		defer c.Close(nil)
		for _, step := range []struct {
			answer string
			want   health.Kind
		}{
			{"", health.LoginUnavailable}, {p.keys(), ""}, {"no JSON", health.LoginKeysStale},
			{setOf(), health.LoginUnavailable}, {p.keys(), ""},
		} {
			server.set(step.answer, false)
			pass(2 * time.Hour)
			if got, _ := c.Problem(); got.Kind != step.want {
				t.Errorf("after the answer %.10q: got %+v, want %q", step.answer, got, step.want)
			}
		}
	})
}

func TestKeyFileWhoseReadHasFailedIsReadAgainWithoutAChange(t *testing.T) {
	first, second := newProvider(t, "one"), newProvider(t, "two")
	path := filepath.Join(t.TempDir(), "keys.json")
	c := checker(t, write(t, path, first.keys()), nil)
	kit.Must(t, c.Open(nil, slog.New(slog.DiscardHandler)))
	write(t, path, second.keys())
	// A network file system answers the Stat from its cache, and then hangs in the read.
	c.keys().file = kit.MustGet(vfs.StampOf(path))
	c.keys().failed = &os.PathError{Err: userfile.ErrNoAnswer}
	if accepts(t, c, first) || !accepts(t, c, second) {
		t.Error("the replaced keys are still in force")
	}
}
