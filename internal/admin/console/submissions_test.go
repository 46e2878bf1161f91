package console

import (
	"context"
	"net/http/httptest"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/admin/console/view"
)

func TestAFormRunsAgainOnlyIfItHasSurelyChangedNothing(t *testing.T) {
	for name, c := range map[string]struct {
		result outcome
		want   int32
	}{
		"a change":             {outcome{next: "/topics"}, 1},
		"no answer":            {outcome{err: context.DeadlineExceeded}, 1},
		"a broker's timeout":   {outcome{err: kerr.RequestTimedOut}, 1},
		"a denial":             {outcome{err: kerr.TopicAuthorizationFailed}, 3},
		"a console under load": {outcome{err: errBusy}, 3},
		"a dry run":            {outcome{}, 3},
	} {
		var all submissions
		var runs atomic.Int32
		var senders sync.WaitGroup
		for range 3 {
			senders.Go(func() {
				r := httptest.NewRequest("POST", "/topics", nil)
				r.PostForm = url.Values{view.FormID: {"a"}}
				got := all.once(r, func() outcome {
					runs.Add(1)
					return c.result
				})
				if got != c.result {
					t.Errorf("%s: got %v, want %v", name, got, c.result)
				}
			})
		}
		senders.Wait()
		if runs.Load() != c.want {
			t.Errorf("%s: three requests run the action %d times, want %d", name, runs.Load(), c.want)
		}
	}
}

func TestAFormWithOtherInputIsNoRepeat(t *testing.T) {
	var all submissions
	for i, c := range []struct{ address, id, value string }{{"/?name=a", "1", "x"}, {"/?name=b", "1", "x"}, {"/?name=a", "2", "x"},
		{"/?name=a", "1", "y"}} {
		r := httptest.NewRequest("POST", c.address, nil)
		r.PostForm = url.Values{view.FormID: {c.id}, "value": {c.value}}
		want := outcome{next: string(rune('a' + i))}
		if got := all.once(r, func() outcome { return want }); got != want {
			t.Errorf("%v is taken for a repeat", c)
		}
	}
}
