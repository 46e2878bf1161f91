package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/credentials"
	"gregor/internal/storage/objstore/storetest"
	"gregor/test/kit"
)

func wantError(t *testing.T, err error, refused bool, text string) {
	t.Helper()
	if err == nil || errors.Is(err, objstore.ErrRefused) != refused || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want one with %q that is a refusal: %v", err, text, refused)
	}
	if errors.Is(err, objstore.ErrNotFound) || errors.Is(err, io.ErrUnexpectedEOF) || strings.Contains(fmt.Sprint(err), "very-secret") {
		t.Errorf("the error %v can be taken for the end or the lack of an object, or has the secret key", err)
	}
}

func put(ctx context.Context, s objstore.Store, key string, content []byte) error {
	return s.Put(ctx, key, bytes.NewReader(content), int64(len(content)))
}

// withMock runs a test against a mock S3 server, on a simulated clock.
func withMock(t *testing.T, o Options, test func(t *testing.T, s *store, m *mock)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s, m := startMock(t, o)
		s.o.PartBytes = testPartBytes
		test(t, s, m)
	})
}

// testPartBytes is the part size of multipart uploads in the tests. It is below S3's minimum, but
// large enough that the memory limit for parts applies (see smallBytes).
const testPartBytes = 300 << 10

// loseAnswer executes a request, and then closes the connection without sending the response.
func loseAnswer(m *mock, r *http.Request) bool {
	m.serve(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

func TestErrorsNameTheirCauseAndOnlyPassingOnesAreTriedAgain(t *testing.T) {
	for _, c := range []struct {
		status   int
		code     string
		refused  bool
		requests int
		text     string
	}{
		{404, "NoSuchBucket", true, 1, "the bucket does not exist"},
		{403, "InvalidAccessKeyId", true, 1, "does not know the access key from the settings"},
		{403, "SignatureDoesNotMatch", true, 1, "the secret key from the settings"},
		{400, "ExpiredToken", true, 1, "has expired"},
		{403, "AccessDenied", true, 2, "s3:ListBucket"},
		{403, "RequestTimeTooSkewed", true, 1, "the clock"},
		{403, "InvalidObjectState", true, 1, "archive"},
		{404, "", true, 1, "not an S3 response"},
		{302, "", true, 1, "not an S3 response"},
		{503, "SlowDown", false, maxTries, "fewer requests"},
		{429, "", false, maxTries, "429"},
		{500, "InternalError", false, maxTries, "InternalError"},
		{400, "RequestTimeout", false, maxTries, "RequestTimeout"},
	} {
		withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
			m.intercept = func(w http.ResponseWriter, _ *http.Request, _ int) bool {
				if c.code != "" {
					return refuse(w, c.status, c.code)
				}
				http.Error(w, "a page of a proxy", c.status)
				return true
			}
			_, _, err := s.Load(t.Context(), "k")
			wantError(t, err, c.refused, c.text)
			if m.count() != c.requests {
				t.Errorf("%d %s: got %d requests, want %d", c.status, c.code, m.count(), c.requests)
			}
			wantError(t, s.Delete(t.Context(), "k"), c.refused, c.text)
			wantError(t, s.Delete(t.Context(), "k", "l"), c.refused, c.text)
		})
	}
}

func TestAServerThatAnswers200ToAnythingHasStoredNothing(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		m.intercept = func(w http.ResponseWriter, _ *http.Request, _ int) bool {
			fmt.Fprint(w, "<html>welcome</html>")
			return true
		}
		wantError(t, put(t.Context(), s, "k", []byte("v")), true, "no ETag")
		wantError(t, put(t.Context(), s, "k", make([]byte, 2*testPartBytes)), true, "not an S3 response")
		wantError(t, s.Delete(t.Context(), "k", "l"), false, "deleting")
	})
}

func TestEveryRequestOfAnUploadOutlastsThrottlingAndDamageOnTheWay(t *testing.T) {
	withMock(t, Options{StorageClass: "STANDARD_IA"}, func(t *testing.T, s *store, m *mock) {
		var tries sync.Map
		m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			counter, _ := tries.LoadOrStore(r.Method+r.URL.String(), new(atomic.Int32))
			try := counter.(*atomic.Int32).Add(1)
			if r.URL.Query().Has("uploads") && r.Header.Get("X-Amz-Storage-Class") != "STANDARD_IA" {
				t.Error("the upload has no storage class")
			}
			switch {
			case try == 1:
				return refuse(w, 503, "SlowDown")
			case try == 2 && r.Method == http.MethodPut:
				r.Body = io.NopCloser(strings.NewReader("other bytes"))
			case try == 2 && r.Method == http.MethodPost && r.URL.Query().Has("uploadId"):
				return refuse(w, 200, "InternalError")
			}
			return false
		}
		content := storetest.Content(7 * testPartBytes)
		kit.Must(t, put(t.Context(), s, "k", content))
		if !bytes.Equal(m.objects["k"], content) {
			t.Errorf("got %d other bytes, want the %d that were sent", len(m.objects["k"]), len(content))
		}
	})
}

func TestAnUploadEndsAtOnceWhenItsBodyIsTooLong(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		const size = testPartBytes + 10
		wantError(t, s.Put(t.Context(), "k", bytes.NewReader(make([]byte, size+1)), size), false, "more than")
	})
}

func TestAnObjectOfOnePartTakesOneRequest(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		kit.Must(t, s.Put(t.Context(), "k", bytes.NewReader(make([]byte, testPartBytes)), -1))
		if m.count() != 1 {
			t.Errorf("got the requests %q, want one", m.requests)
		}
	})
}

// countingReader yields zeros without an end.
type countingReader struct{ read *atomic.Int64 }

func (r countingReader) Read(p []byte) (int, error) {
	r.read.Add(int64(len(p)))
	return len(p), nil
}

func TestUploadsShareALimitOfMemoryAndGiveItBack(t *testing.T) {
	withMock(t, Options{UploadBytes: 3 * DefaultPartBytes}, func(t *testing.T, s *store, m *mock) {
		m.intercept = func(_ http.ResponseWriter, r *http.Request, _ int) bool {
			if r.URL.Query().Has("partNumber") {
				<-r.Context().Done()
				return true
			}
			return false
		}
		const uploads = 10
		ctx, cancel := context.WithCancel(t.Context())
		var read atomic.Int64
		var running sync.WaitGroup
		for i := range uploads {
			running.Go(func() { wantError(t, s.Put(ctx, fmt.Sprint(i), countingReader{&read}, -1), false, "canceled") })
		}
		synctest.Wait()
		if limit := int64(3*testPartBytes + uploads*smallBytes); read.Load() > limit {
			t.Errorf("the uploads have read %d bytes, want at most %d", read.Load(), limit)
		}
		start := time.Now()
		kit.Must(t, put(t.Context(), s, "manifest", []byte("small")))
		cancel()
		running.Wait()
		synctest.Wait()
		if time.Since(start) > 0 || len(s.parts) > 0 || len(m.uploads) > 0 {
			t.Errorf("after %v, %d parts are held and %d uploads are open; want none, at once",
				time.Since(start), len(s.parts), len(m.uploads))
		}
	})
}

func TestOnlyOldUploadsOfThePrefixAreAborted(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		old := time.Now().Add(-time.Hour)
		m.uploads = map[string]*mockUpload{
			"1": {key: "p/a", began: old}, "2": {key: "p/b", began: time.Now()},
			"3": {key: "q/a", began: old}, "4": {key: "p/c", began: old},
		}
		aborted, err := s.AbortUploads(t.Context(), "p/", time.Now())
		if aborted != 2 || err != nil || m.uploads["2"] == nil || m.uploads["3"] == nil || len(m.uploads) != 2 {
			t.Errorf("got %d and %v, and %v is left; want that 1 and 4 have gone", aborted, err, m.uploads)
		}
	})
}

func TestABodyThatIsNotTheWholeRangeFails(t *testing.T) {
	for _, c := range []struct {
		contentRange, length string
		send                 func(w http.ResponseWriter, r *http.Request)
		want                 string
	}{
		{"bytes 10-109/200", "100", nil, "closed before the end"},
		{"bytes 10-109/200", "5", nil, "closed before the end"},
		{"bytes 10-14/200", "5", nil, "shorter"},
		{"bytes 0-99/200", "100", nil, "does not begin at byte 10"},
		{"", "200", nil, "which range"},
		{"bytes 10-109/200", "100", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "no progress for 30s"},
		{"bytes 10-109/200", "100", func(w http.ResponseWriter, r *http.Request) {
			for r.Context().Err() == nil {
				time.Sleep(20 * time.Second)
				fmt.Fprint(w, "x")
				w.(http.Flusher).Flush()
			}
		}, "no progress for 30s"},
	} {
		withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
			m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
				w.Header().Set("Content-Range", c.contentRange)
				w.Header().Set("Content-Length", c.length)
				fmt.Fprint(w, "12345")
				w.(http.Flusher).Flush()
				if c.send != nil {
					c.send(w, r)
				}
				return true
			}
			_, err := storetest.Read(t.Context(), s, "k", 10, 100)
			wantError(t, err, false, c.want)
		})
	}
}

func TestNoTimeoutEndsABodyThatItsCallerReadsSlowly(t *testing.T) {
	withMock(t, Options{CallTimeout: time.Second, AttemptTimeout: time.Second}, func(t *testing.T, s *store, m *mock) {
		m.objects["k"] = make([]byte, 1<<20)
		body, err := s.Get(t.Context(), "k", 0, -1)
		kit.Must(t, err)
		defer body.Close()
		for range 2 {
			time.Sleep(time.Hour)
			_, err = io.CopyN(io.Discard, body, 1<<19)
			kit.Must(t, err)
		}
	})
}

func TestARequestWithoutAnAnswerEndsWithItsTimeout(t *testing.T) {
	for _, c := range []struct {
		o      Options
		atMost time.Duration
		want   string
	}{
		{Options{}, 123 * time.Second, "no progress for 30s"},
		{Options{AttemptTimeout: time.Second}, 6 * time.Second, "one try of the request has reached its timeout of 1s"},
		{Options{CallTimeout: 40 * time.Second}, 40 * time.Second, "timeout of 40s; before that: the store has made no progress"},
	} {
		withMock(t, c.o, func(t *testing.T, s *store, m *mock) {
			m.intercept = func(_ http.ResponseWriter, r *http.Request, _ int) bool {
				<-r.Context().Done()
				return true
			}
			start := time.Now()
			wantError(t, put(t.Context(), s, "k", []byte("v")), false, c.want)
			if time.Since(start) > c.atMost {
				t.Errorf("it took %v, want at most %v", time.Since(start), c.atMost)
			}
			time.AfterFunc(time.Millisecond, func() { s.Close() })
			_, err := storetest.Keys(t.Context(), s, "")
			wantError(t, err, false, "closed")
		})
	}
}

func TestListingsAndDeletionsGoOnAfterAPageHasFailed(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		const objects = 1100
		m.pageSize = 400
		for i := range objects {
			m.objects[fmt.Sprintf("p/%04d", i)] = nil
		}
		m.objects["p/directory/"] = nil
		m.intercept = func(w http.ResponseWriter, _ *http.Request, number int) bool {
			return (number == 2 || number == 7) && refuse(w, 503, "SlowDown")
		}
		keys, err := storetest.Keys(t.Context(), s, "p/")
		if err != nil || len(keys) != objects || keys[objects-1] != "p/1099" {
			t.Fatalf("got %d keys and %v, want %d", len(keys), err, objects)
		}
		kit.Must(t, s.Delete(t.Context(), keys...))
		if len(m.objects) != 1 || m.count() != 9 {
			t.Errorf("%d objects are left after the requests %q, want 1 after 9", len(m.objects), m.requests)
		}
	})
}

func TestAListingThatRepeatsItselfFails(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		m.pageSize = 1
		m.objects = map[string][]byte{"a": nil, "b": nil}
		m.intercept = func(_ http.ResponseWriter, r *http.Request, _ int) bool {
			r.URL.RawQuery = "list-type=2"
			return false
		}
		_, err := storetest.Keys(t.Context(), s, "")
		wantError(t, err, false, "twice")
	})
}

func TestKeysThatABulkDeletionDoesNotConfirmAreNotTakenForDeleted(t *testing.T) {
	for _, c := range []struct {
		status  int
		answer  string
		refusal string
	}{
		{501, "<Error><Code>NotImplemented</Code></Error>", ""},
		{200, "<DeleteResult></DeleteResult>", ""},
		{200, "<DeleteResult><Error><Key>b</Key><Code>AccessDenied</Code></Error></DeleteResult>", "s3:DeleteObject"},
	} {
		withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
			m.objects = map[string][]byte{"a": nil, "b": nil}
			m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
				if r.Method == http.MethodPost {
					w.WriteHeader(c.status)
					fmt.Fprint(w, c.answer)
				}
				return r.Method == http.MethodPost
			}
			err := s.Delete(t.Context(), "a", "b")
			if c.refusal != "" {
				wantError(t, err, true, c.refusal)
			} else if err != nil || len(m.objects) > 0 {
				t.Errorf("after %s: got %v and %d objects, want none", c.answer, err, len(m.objects))
			}
		})
	}
}

func TestASwapWhoseAnswerIsLostSucceeds(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		m.intercept = func(_ http.ResponseWriter, r *http.Request, number int) bool { return number == 3 && loseAnswer(m, r) }
		kit.Must(t, s.Swap(t.Context(), "k", []byte("mine"), ""))
		if m.count() != 5 {
			t.Errorf("got the requests %q, want a read, a test of conditions, two writes and a read", m.requests)
		}
	})
}

func TestOneOfTwoSwapsWinsWhereTheServerHasNoConditions(t *testing.T) {
	for _, ignores := range []bool{true, false} {
		withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
			m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
				if r.Method == http.MethodPut {
					// Delay the write, so that both clients have compared the old value before
					// either writes.
					time.Sleep(time.Second)
				}
				if !ignores && r.Header.Get("If-Match")+r.Header.Get("If-None-Match") != "" {
					return refuse(w, 501, "NotImplemented")
				}
				r.Header.Del("If-Match")
				r.Header.Del("If-None-Match")
				return false
			}
			for _, key := range []string{"first", "second"} {
				var errs [2]error
				var rivals sync.WaitGroup
				for i := range errs {
					rivals.Go(func() { errs[i] = s.Swap(t.Context(), key, []byte{byte(i)}, "") })
					time.Sleep(500 * time.Millisecond)
				}
				rivals.Wait()
				winner := m.objects[key][0]
				late := s.Swap(t.Context(), key, []byte{2}, "")
				if errs[winner] != nil || !errors.Is(errs[1-winner], objstore.ErrChanged) || !errors.Is(late, objstore.ErrChanged) {
					t.Errorf("conditions are ignored: %v; got %v and later %v, want that only %d wins", ignores, errs, late, winner)
				}
			}
		})
	}
}

func TestTheRegionIsFollowedUnlessItIsSet(t *testing.T) {
	for _, region := range []string{"", "us-west-2"} {
		withMock(t, Options{Region: region}, func(t *testing.T, s *store, m *mock) {
			m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
				w.Header().Set("X-Amz-Bucket-Region", "eu-north-1")
				return !strings.Contains(r.Header.Get("Authorization"), "/eu-north-1/") && refuse(w, 301, "PermanentRedirect")
			}
			err := errors.Join(put(t.Context(), s, "a", nil), put(t.Context(), s, "b", nil))
			if region != "" {
				wantError(t, err, true, "in the region eu-north-1, not in us-west-2")
			} else if err != nil || m.count() != 3 {
				t.Errorf("got %v after %d requests, want success after 3", err, m.count())
			}
		})
	}
}

func TestKeysThatExpireAreReplacedWithoutAnError(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys")
	write := func(token string) {
		kit.Must(t, os.WriteFile(file, []byte("aws.access.key.id=a\naws.secret.access.key=very-secret\naws.session.token="+token), 0o600))
	}
	withMock(t, Options{Credentials: credentials.Options{File: file}}, func(t *testing.T, s *store, m *mock) {
		wantError(t, put(t.Context(), s, "k", nil), true, file)
		if m.count() > 0 {
			t.Fatalf("got the requests %q without any keys", m.requests)
		}
		valid := "1"
		m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			return r.Header.Get("X-Amz-Security-Token") != valid && refuse(w, 400, "ExpiredToken")
		}
		for _, valid = range []string{"1", "2"} {
			write(valid)
			time.Sleep(2 * time.Second)
			kit.Must(t, put(t.Context(), s, "k", nil))
		}
		valid = "3"
		wantError(t, put(t.Context(), s, "k", nil), true, "the session token from the file "+file)
	})
}

// A request must use the same host and path as with Amazon's clients. No request leaves the test,
// because the mock receives the connections for every host.
func TestRequestsGoWhereAmazonsClientsSendThem(t *testing.T) {
	for _, c := range []struct {
		endpoint, bucket string
		addressing       Addressing
		want             string
	}{
		{"http://s3.amazonaws.com", "bucket", Automatic, "bucket.s3.eu-west-1.amazonaws.com/k"},
		{"http://s3.dualstack.eu-west-1.amazonaws.com", "bucket", Automatic, "bucket.s3.dualstack.eu-west-1.amazonaws.com/k"},
		{"http://s3.amazonaws.com", "Old_Name", Automatic, "s3.eu-west-1.amazonaws.com/Old_Name/k"},
		{"http://127.0.0.1:1", "bucket", VirtualHost, "127.0.0.1:1/bucket/k"},
		{"http://localhost", "with.dots", VirtualHost, "with.dots.localhost/k"},
		{"https://localhost", "with.dots", VirtualHost, "localhost/with.dots/k"},
		{"https://localhost", "bucket", VirtualHost, "bucket.localhost/k"},
	} {
		withMock(t, Options{Endpoint: c.endpoint, Bucket: c.bucket, Addressing: c.addressing, Region: "eu-west-1"},
			func(t *testing.T, s *store, m *mock) {
				var got string
				m.intercept = func(_ http.ResponseWriter, r *http.Request, _ int) bool {
					got = r.Host + r.URL.Path
					return false
				}
				kit.Must(t, put(t.Context(), s, "k", nil))
				if got != c.want {
					t.Errorf("%s at %s: got %s, want %s", c.bucket, c.endpoint, got, c.want)
				}
			})
	}
}

func TestAnErrorInAnAnswerWithTheStatus200IsNoSuccess(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			return r.Method == http.MethodPost && !r.URL.Query().Has("uploads") && refuse(w, 200, "InternalError")
		}
		wantError(t, put(t.Context(), s, "large", make([]byte, 2*testPartBytes)), false, "InternalError")
		wantError(t, s.Delete(t.Context(), "k", "l"), false, "deleting")
	})
}
