package pages

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/admin/console/background"
	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/search"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/filter"
	"gregor/internal/admin/records/scan"
	"gregor/internal/protocol/record"
)

// changeTimeoutMs is the timeout sent in requests that change the cluster.
const changeTimeoutMs = 8000

// Node describes the broker that runs the console. These fields are not fetched with Kafka
// requests, so no ACL protects them. A page may show one only after the broker has authorized a
// related request by the user.
type Node struct {
	ID             int32
	SuperUsers     []string
	AllowUnguarded bool // allow.everyone.if.no.acl.found
	// ZooKeeperContact returns how long the broker has been connected to ZooKeeper. A negative
	// result is the time since the connection was lost. The field is nil without ZooKeeper.
	ZooKeeperContact func() time.Duration
	// Mechanisms returns the SASL mechanisms with which clients can log in to the broker.
	Mechanisms func() []string
	// TrashRetentionMs returns how long the cluster keeps a topic that is deleted now.
	TrashRetentionMs func() int64
}

// Request is a user's request for a page or an action. A live stream reuses the same Request for
// all its updates.
type Request struct {
	Kafka       *cluster.Client
	Schemas     *Schemas // nil without a registry
	User        string   // "" in a console without login
	Previews    *Previews
	Searches    *search.Searches
	Runs        *background.Runner
	Doctor      *background.Doctor
	Checkups    *background.Checkups
	Node        Node
	Query, Form url.Values
	Live        bool // Live is set for a live update, as opposed to a full page load.
	// Updates is set if the client will ask for updates. Other clients, such as curl, get a page
	// only when its search has finished.
	Updates bool
	// Finish, if set by the page, adds the sections that have to wait for a search.
	Finish   func(context.Context) error
	Download *Download // Download, if set by the page, is sent instead of the HTML.
	// Answer is the result of a dry run. If the handler of a submitted form sets Answer, the page
	// shows it together with the form and the user's input.
	Answer string

	path     string
	state    *cluster.State
	next     string   // next is the redirect target after an action, built by view.URL.
	searchID string   // searchID names the search that the last update has shown.
	drawn    []string // drawn lists the topics in the last overview diagram.
}

// Download is a file that a page sends.
type Download struct {
	Name        string // Name is not escaped, so it may have only the characters of a topic's name.
	ContentType string
	Write       func(context.Context, io.Writer) error
}

func downloadOf(name string, data []byte) *Download {
	return &Download{name, "application/octet-stream", func(_ context.Context, w io.Writer) error {
		_, err := w.Write(data)
		return err
	}}
}

// name returns the name of the topic, group, broker or user that the page is about.
func (r *Request) name() string { return r.Query.Get("name") }

func (r *Request) field(name string) string { return strings.TrimSpace(r.Form.Get(name)) }

// queryInput returns a text input that is prefilled from the URL query.
func (r *Request) queryInput(name, label, hint string) view.Field {
	return view.Input(name, label, r.Query.Get(name), hint)
}

func (r *Request) tab(text, path string) view.Link {
	return view.Link{Text: text, URL: view.URL(path, "name", r.name()), Current: path == r.path}
}

func (r *Request) refresh(ctx context.Context) (err error) {
	r.Kafka.Forget()
	r.state, err = r.Kafka.State(ctx, false)
	return err
}

func (r *Request) confirmed(name string) error {
	if want := view.Confirmation(name); r.field("confirm") != want && (name == "" || r.field("confirm") != name) {
		return invalid("nothing is changed: type %s to confirm", want)
	}
	return nil
}

func first[T any](items []T, n int) []T { return items[:min(n, len(items))] }

// number parses text as a non-negative integer of type N. The first argument names the value in
// error messages.
func number[N int16 | int32 | int64](what, text string) (N, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || n < 0 {
		return 0, invalid("%s must be a whole number from 0 up, not %q", what, text)
	}
	if int64(N(n)) != n {
		return 0, invalid("%s is too large: %d", what, n)
	}
	return N(n), nil
}

// optionalNumber is like number, but returns -1 for empty text.
func optionalNumber[N int16 | int32 | int64](what, text string) (N, error) {
	if text == "" {
		return -1, nil
	}
	return number[N](what, text)
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' })
}

// inputError is an error caused by the user's input, with its HTTP status.
type inputError struct {
	error
	status int
}

func invalid(format string, args ...any) error {
	return inputError{fmt.Errorf(format, args...), http.StatusBadRequest}
}

func missing(kind, name string) error {
	return inputError{fmt.Errorf("there is no %s %q, or you may not see it", kind, name), http.StatusNotFound}
}

// Explain returns the HTTP status and the user-facing message for an error of a page or action.
func Explain(err error) (int, string) {
	if m, ok := errors.AsType[inputError](err); ok {
		return m.status, err.Error()
	}
	if denied, ok := errors.AsType[*run.Denied](err); ok {
		return http.StatusForbidden, denied.Error()
	}
	if status, text := explainRegistry(err); status != 0 {
		return status, text
	}
	switch {
	case isRefusedRun(err), errors.Is(err, scan.ErrDeleted):
		return http.StatusConflict, err.Error()
	case record.IsBadBatch(err), errors.Is(err, record.ErrTooLarge):
		return http.StatusBadGateway, err.Error()
	case errors.Is(err, filter.ErrTooCostly), errors.Is(err, codec.ErrNoRegistry), errors.Is(err, search.ErrMayMatch):
		return http.StatusBadRequest, err.Error()
	case errors.Is(err, scan.ErrNoTopic):
		return http.StatusNotFound, err.Error()
	case errors.Is(err, search.ErrTooManyExports):
		return http.StatusTooManyRequests, err.Error()
	}
	refusal, ok := errors.AsType[*kerr.Error](err)
	switch {
	case !ok:
		return http.StatusBadGateway, "The request to the cluster failed: " +
			err.Error() + ". See whether the brokers are up, and try again."
	case strings.HasSuffix(refusal.Message, "_AUTHORIZATION_FAILED"):
		return http.StatusForbidden, "You may not do this (" + refusal.Message + "). Ask an administrator for an ACL."
	case refusal == kerr.SaslAuthenticationFailed:
		return http.StatusForbidden, "The brokers no longer accept your password. Log out, and log in again."
	}
	return http.StatusBadRequest, err.Error()
}

// IsRefusal reports whether err says that an action was not carried out. After any other error,
// such as a timeout, the cluster may have made the change.
func IsRefusal(err error) bool {
	status, _ := Explain(err)
	return status < http.StatusInternalServerError && !kerr.IsRetriable(err)
}

// isRefusedRun reports whether err means that the cluster's state does not allow a balancing or
// decommission. The message of such an error includes the remedy.
func isRefusedRun(err error) bool {
	_, refused := errors.AsType[*plan.Refusal](err)
	return refused || errors.Is(err, background.ErrBusy) || errors.Is(err, run.ErrBusy) || errors.Is(err, run.ErrStalled)
}

// problem returns an error message to show within one section of a page, or "" if err is nil.
func problem(err error) string {
	if err == nil {
		return ""
	}
	_, text := Explain(err)
	return text
}

// incomplete returns a message such as "Some topics are missing", followed by the error. It returns
// "" if err is nil.
func incomplete(what string, err error) string {
	if err == nil {
		return ""
	}
	return "Some " + what + " are missing. " + problem(err)
}
