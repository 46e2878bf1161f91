package web

import (
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
)

// The waits for locks are recorded only while a request asks for them, and for one request at once.
func TestMutexProfileRecordsOnlyWhileAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{o: Options{Logs: func() []byte { return nil }}}
		answers := make(chan *httptest.ResponseRecorder, 2)
		ask := func() {
			answer := httptest.NewRecorder()
			s.debug(answer, httptest.NewRequest(http.MethodGet, "/debug/pprof/mutex?seconds=5&debug=1", nil))
			answers <- answer
		}
		before := runtime.SetMutexProfileFraction(-1)
		go ask()
		synctest.Wait()
		if got := runtime.SetMutexProfileFraction(-1); got != 1 {
			t.Errorf("during the request the fraction is %d, want 1", got)
		}
		ask()
		if second := <-answers; second.Code != http.StatusConflict {
			t.Errorf("a second request gets the status %d", second.Code)
		}
		if first := <-answers; !strings.HasPrefix(first.Body.String(), "--- mutex:") {
			t.Errorf("the answer is no mutex profile: %.100q", first.Body)
		}
		if got := runtime.SetMutexProfileFraction(-1); got != before {
			t.Errorf("after the request the fraction is %d, want %d", got, before)
		}
	})
}
