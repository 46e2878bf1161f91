package console

import (
	"errors"
	"net"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/admin/balance/run"
	"gregor/internal/admin/console/pages"
	"gregor/internal/admin/doctor"
	"gregor/internal/auth/audit"
	"gregor/internal/registry/client"
)

// auditClient identifies the sender of a request for the audit log. The console records the
// browser's address because the brokers see only the console's. user is empty if nobody is logged
// in.
func auditClient(r *http.Request, user string) audit.Client {
	client := audit.Client{ClientID: doctor.ConsoleClientID}
	if user != "" {
		client.Principal = "User:" + user
	}
	host, port, _ := net.SplitHostPort(r.RemoteAddr) // net/http always sets a valid address.
	client.Address = host
	client.Port, _ = strconv.Atoi(port)
	return client
}

func (c *Console) auditLogin(r *http.Request, user string, err error) {
	if c.o.Audit == nil {
		return
	}
	e := audit.Event{Result: audit.Success, Client: auditClient(r, user), Mechanism: "console"}
	if err != nil {
		e.Result, e.Principal, e.Claimed, e.Reason = audit.Failed, "", user, err.Error()
	}
	c.o.Audit.Login(e)
}

// auditAction records a submitted form in the audit log. It omits the form's fields, which may
// contain passwords. The brokers' own audit events contain the values and the exact result.
func (c *Console) auditAction(r *http.Request, user string, err error) {
	if c.o.Audit == nil || errors.Is(err, errBusy) {
		return
	}
	e := audit.Event{
		Result: audit.Success, Client: auditClient(r, user), Request: r.PostForm.Get("action"),
		Resources: []audit.Resource{{Type: "page", Name: audit.Clip(r.URL.RequestURI())}},
	}
	if err != nil {
		e.Result = audit.Failed
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		e.Result, e.Reason = audit.ResultOf(code.Code), code.Message
	}
	if denied, ok := errors.AsType[*run.Denied](err); ok {
		e.Result = audit.Denied
		e.Reason = denied.Error()
	}
	if status := client.Status(err); status == http.StatusUnauthorized ||
		status == http.StatusForbidden || errors.Is(err, pages.ErrSharedLogin) {
		e.Result = audit.Denied
	}
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() || errors.Is(err, client.ErrUnavailable) {
		e.Result = audit.Unknown
	}
	c.o.Audit.Console(e)
}
