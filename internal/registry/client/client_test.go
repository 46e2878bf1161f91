package client

import (
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// network is a fake transport that records the requests. The name of each host selects its
// behavior.
type network struct {
	hosts []string
	last  *http.Request
}

func (n *network) RoundTrip(r *http.Request) (*http.Response, error) {
	n.hosts = append(n.hosts, r.URL.Host)
	n.last = r
	answer := func(status int, body string) (*http.Response, error) {
		return &http.Response{
			StatusCode: status, Header: http.Header{"Location": {"http://good"}}, Body: io.NopCloser(strings.NewReader(body)),
		}, nil
	}
	switch r.URL.Host {
	case "down":
		return nil, &net.OpError{Op: "dial", Err: errors.New("refused")}
	case "silent":
		<-r.Context().Done()
		return nil, r.Context().Err()
	case "endless":
		return &http.Response{StatusCode: 200, Body: io.NopCloser(rand.NewChaCha8([32]byte{}))}, nil
	case "leaderless":
		return answer(500, `{"error_code":50004,"message":"no leader"}`)
	case "empty":
		return answer(404, `{"error_code":40401,"message":"no subject"}`)
	case "moved":
		return answer(307, "")
	case "website":
		return answer(404, "<p>no page for secret")
	case "old":
		if r.Method == http.MethodPost {
			return answer(200, `{"id":7}`)
		}
		return answer(200, `{"schema":"\"int\"","ruleSet":{}}`)
	}
	return answer(200, "[1]")
}

func clientOf(t *testing.T, hosts string) (*Client, *network) {
	n := &network{}
	o := Options{Transport: n, Retries: 1, RetryWait: time.Second}
	for _, host := range strings.Fields(hosts) {
		o.URLs = append(o.URLs, "http://ann:secret@"+host+"/base/")
	}
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return c, n
}

func TestFailuresAreExplainedWithoutThePassword(t *testing.T) {
	for _, test := range []struct{ hosts, asked, want string }{
		{"down leaderless", "down leaderless down leaderless", "no leader (error 50004)"},
		{"silent", "silent silent", "at http://silent/base: no answer came within 30s"},
		{"endless", "endless", "more than 32 MB"},
		{"empty good", "empty", "no subject (error 40401)"},
		{"moved", "moved moved", "redirects"},
		{"website", "website website", "not that of a schema registry"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, n := clientOf(t, test.hosts)
			_, err := c.Versions(t.Context(), "s", false)
			if err == nil || !strings.Contains(err.Error(), test.want) ||
				strings.Contains(err.Error(), "secret") || strings.Join(n.hosts, " ") != test.asked {
				t.Errorf("got %v after %v, want %+v", err, n.hosts, test)
			}
		})
	}
}

func TestClientStaysWithTheNodeThatAnswers(t *testing.T) {
	c, n := clientOf(t, "down leaderless good")
	for range 2 {
		if _, err := c.Versions(t.Context(), "a/b?", true); err != nil {
			t.Fatal(err)
		}
	}
	_, password, _ := n.last.BasicAuth()
	got := strings.Join(append(n.hosts, password, n.last.URL.String()), " ")
	if want := "down leaderless good good secret http://good/base/subjects/a%2Fb%3F/versions?deleted=true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestDeletionThatMayHaveArrivedIsNotRepeated(t *testing.T) {
	c, n := clientOf(t, "down leaderless good")
	if _, err := c.Delete(t.Context(), "s", Latest, false); !errors.Is(err, ErrUnavailable) || len(n.hosts) != 2 {
		t.Errorf("got %v after %v, want a failure at the second host", err, n.hosts)
	}
}

func TestSubjectCannotLeadToAnotherPath(t *testing.T) {
	c, n := clientOf(t, "good")
	if err := c.ResetConfig(t.Context(), "."); err == nil || n.last != nil {
		t.Errorf("got %v after %v, want no request", err, n.hosts)
	}
}

func TestRegisterCompletesTheAnswerOfAnOldRegistry(t *testing.T) {
	c, _ := clientOf(t, "old")
	v, err := c.Register(t.Context(), "s", Schema{Text: `"int"`}, false)
	if err != nil || v.ID != 7 || v.Type != "AVRO" || v.RuleSet == nil {
		t.Errorf("got %+v, %v; want id 7 with its type and rules", v, err)
	}
}

func TestBadURLIsRefusedAndNotShown(t *testing.T) {
	for _, url := range []string{
		"", "host:8081", "file:///secret", "http://ann:secret%@host", "http://ann:1/secret@host", "http://ann:1#secret@host",
	} {
		if _, err := New(Options{URLs: []string{url}}); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q gives %v", url, err)
		}
	}
}
