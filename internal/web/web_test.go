package web

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
)

// A request beyond the limit is aborted without reaching the handler, and the next one after a free place is served.
func TestRequestsAtOnceAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finish := make(chan struct{})
		handler := limitRequests(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-finish }))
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
		close(finish)
		synctest.Wait()
		if got := serve(); got != nil {
			t.Errorf("a request after the others ends with %v, want an answer", got)
		}
	})
}
