package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"gregor/test/kit"
)

// A request that exceeds the concurrency limit is aborted before it reaches the handler. Once a
// running request finishes, a new request is served again.
func TestRequestsAtOnceAreLimited(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		finish := make(chan struct{})
		var served atomic.Int32
		handler := limitRequests(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			served.Add(1)
			<-finish
		}))
		serve := func() (panicked any) {
			defer func() { panicked = recover() }()
			handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil))
			return nil
		}
		for range maxRequests {
			go serve()
		}
		synctest.Wait()
		if got := serve(); got != http.ErrAbortHandler {
			t.Errorf("one request too many ends with %v, want %v", got, http.ErrAbortHandler)
		}
		if got := served.Load(); got != maxRequests {
			t.Errorf("%d requests have reached the handler, want %d", got, maxRequests)
		}
		close(finish)
		synctest.Wait()
		if got := serve(); got != nil {
			t.Errorf("a request after the others ends with %v, want an answer", got)
		}
	})
}

func TestMayStopAnswersOnlyLoopbackAndAlsoWhileBlocked(t *testing.T) {
	for _, c := range []struct {
		from    string
		blocked bool
		want    int
	}{
		{"127.0.0.1:1", false, http.StatusConflict},
		{"[::1]:1", true, http.StatusConflict},
		{"192.0.2.1:1", false, http.StatusForbidden},
	} {
		s := &Server{o: Options{
			StopCost: func(context.Context) (string, error) { return "the quorum", nil },
			Blocked:  func() bool { return c.blocked },
		}}
		request, answer := httptest.NewRequest(http.MethodGet, "/may-stop", nil), httptest.NewRecorder()
		request.RemoteAddr = c.from
		s.routes().ServeHTTP(answer, request)
		if answer.Code != c.want {
			t.Errorf("%s gets the status %d, want %d", c.from, answer.Code, c.want)
		}
	}
}
