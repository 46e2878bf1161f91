package service

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
)

// stalled is a client that neither sends nor reads until the channel is closed.
type stalled struct {
	http.ResponseWriter
	until chan struct{}
}

func (s stalled) Read([]byte) (int, error) {
	<-s.until
	return 0, io.EOF
}

func (s stalled) Write(b []byte) (int, error) { return s.Read(b) }

func TestSlowClientsHoldUpOnlyLargeTransfers(t *testing.T) {
	large := make([]byte, 1<<20)
	handler := limitMemory(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusCreated)
		if r.URL.Path == "/large" {
			_, _ = w.Write(large)
		}
	}))
	statuses := func() (all [3]int) {
		for i, r := range []*http.Request{
			httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(large[:ownBytes])),
			httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(large)),
			httptest.NewRequest(http.MethodGet, "/large", nil),
		} {
			answer := httptest.NewRecorder()
			handler.ServeHTTP(answer, r)
			all[i] = answer.Code
		}
		return all
	}
	synctest.Test(t, func(t *testing.T) {
		until := make(chan struct{})
		for range sharedBytes/len(large) + 5 {
			client := stalled{httptest.NewRecorder(), until}
			go handler.ServeHTTP(client, httptest.NewRequest(http.MethodGet, "/large", nil))
			go handler.ServeHTTP(httptest.NewRecorder(),
				httptest.NewRequest(http.MethodPost, "/", io.MultiReader(bytes.NewReader(large), client)))
			synctest.Wait()
		}
		if got, want := statuses(), [3]int{201, 503, 503}; got != want {
			t.Errorf("beside slow clients a small request, a large one and a large answer get %v, want %v", got, want)
		}
		close(until)
		synctest.Wait()
		if got, want := statuses(), [3]int{201, 201, 201}; got != want {
			t.Errorf("after them they get %v, want %v", got, want)
		}
	})
}
