package console

import (
	"crypto/sha256"
	"errors"
	"net/http"
	"slices"
	"sync"

	"gregor/internal/admin/console/pages"
	"gregor/internal/admin/console/view"
)

// keptSubmissions is how many forms a session remembers.
const keptSubmissions = 256

// submissions makes a form take effect only once, although a double click, a reload or a proxy may
// send it several times. The zero value is ready for use.
//
// Each rendering of a form has a new random id. So a request is a repeat if it has the same address
// and the same fields as an earlier one, including that id. A user who wants the same change twice
// gets a new form with the answer to the first.
type submissions struct {
	mu     sync.Mutex
	recent []*submission // newest first
}

type submission struct {
	digest [sha256.Size]byte

	mu      sync.Mutex // mu is held during the action, so that a repeat waits for the outcome.
	outcome *outcome   // outcome is nil while the form has surely changed nothing.
}

// outcome is the result of an action.
type outcome struct {
	next string // next is the page that shows a change. It is empty after a dry run or an error.
	err  error
}

// isInDoubt reports whether the action has failed in a way that leaves its effect unknown.
func (o outcome) isInDoubt() bool {
	return o.err != nil && !errors.Is(o.err, errBusy) && !pages.IsRefusal(o.err)
}

// once calls act, unless the request repeats one that may have changed the cluster. Then it returns
// the outcome of that one. A program that sends no id asks for a change with each request.
func (all *submissions) once(r *http.Request, act func() outcome) outcome {
	if !r.PostForm.Has(view.FormID) {
		return act()
	}
	s := all.of(sha256.Sum256([]byte(r.URL.RequestURI() + " " + r.PostForm.Encode())))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.outcome != nil {
		return *s.outcome
	}
	result := act()
	if result.next != "" || result.isInDoubt() {
		s.outcome = &result
	}
	return result
}

func (all *submissions) of(digest [sha256.Size]byte) *submission {
	all.mu.Lock()
	defer all.mu.Unlock()
	if i := slices.IndexFunc(all.recent, func(s *submission) bool { return s.digest == digest }); i >= 0 {
		return all.recent[i]
	}
	s := &submission{digest: digest}
	all.recent = slices.Insert(all.recent[:min(len(all.recent), keptSubmissions-1)], 0, s)
	return s
}
