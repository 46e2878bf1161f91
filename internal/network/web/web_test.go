package web

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// A request that exceeds the concurrency limit is aborted before it reaches the handler. Once a
// running request finishes, a new request is served again.
func TestRequestsAtOnceAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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
		from, to, forwardedFor string
		blocked                bool
		want                   int
	}{
		{"127.0.0.1:1", "127.0.0.1", "", false, http.StatusConflict},
		{"[::1]:1", "::1", "", true, http.StatusConflict},
		{"192.0.2.1:1", "192.0.2.2", "", false, http.StatusForbidden},
		{"127.0.0.6:1", "192.0.2.2", "", false, http.StatusForbidden}, // the proxy of a mesh
		{"127.0.0.1:1", "127.0.0.1", "192.0.2.1", false, http.StatusForbidden},
	} {
		cost := func(context.Context) (string, error) { return "the quorum", nil }
		s := &Server{o: Options{StopCost: cost, ClaimStop: cost, Blocked: func() bool { return c.blocked }}}
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(c.to)})
		for _, method := range []string{http.MethodGet, http.MethodPut} {
			request, answer := httptest.NewRequestWithContext(ctx, method, "/may-stop", nil), httptest.NewRecorder()
			request.RemoteAddr = c.from
			request.Header.Set("X-Forwarded-For", c.forwardedFor)
			s.routes().ServeHTTP(answer, request)
			if answer.Code != c.want {
				t.Errorf("%s with %+v gets the status %d", method, c, answer.Code)
			}
		}
	}
}
