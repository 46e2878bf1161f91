package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"gregor/internal/admin/console/pages"
	"gregor/internal/admin/console/view"
)

const workCooldown = 20 * time.Millisecond

var errBusy = errors.New("the console is busy")

func (c *Console) serve(w http.ResponseWriter, r *http.Request, route pages.Route) {
	live := r.Method == http.MethodGet && r.Header.Get("Accept") == "text/event-stream"
	s := c.sessionOf(r)
	if s == nil {
		if live {
			_ = c.send(w, update{Login: true})
		} else {
			http.Redirect(w, r, c.loginURL(r), http.StatusSeeOther)
		}
		return
	}
	req := &pages.Request{
		Kafka: s.kafka, User: s.user, Previews: &s.previews, Runs: c.runs, Node: c.o.Node,
		Doctor: c.doctor, Checkups: &s.checkups, Schemas: s.schemas, Searches: c.searches,
		Query: r.URL.Query(), Form: r.PostForm, Live: live,
		Updates: live || strings.Contains(r.Header.Get("Accept"), "text/html"),
	}
	if live {
		c.stream(w, r, route, req)
		return
	}
	var result outcome
	if r.Method == http.MethodPost {
		result = s.submissions.once(r, func() outcome { return c.act(r, route, req) })
		if result.next != "" {
			http.Redirect(w, r, result.next, http.StatusSeeOther)
			return
		}
	}
	page := pages.Frame(c.routes, route, req.Query.Get("done"))
	page.User = s.user
	if c.o.InsecureHost != nil {
		page.Banner = "This console has no login (web.console=insecure). Everybody who reaches it can do all that you can do here."
	}
	err := c.runLimited(r, route.IsCostly(req, ""), func(ctx context.Context) error { return route.Fill(ctx, req, page) })
	if r.Method == http.MethodPost {
		page.Refill(r.PostForm)
		page.Done, err = req.Answer, cmp.Or(result.err, err)
	}
	isSent := false
	if err == nil {
		isSent, err = c.finish(w, r, req)
	}
	switch {
	case errors.Is(err, errBusy):
		busy(w)
	case err != nil:
		var status int
		status, page.Problem = pages.Explain(err)
		if result.isInDoubt() {
			page.Problem = "The change may have been made, so look before you repeat it. " + page.Problem
		}
		c.write(w, status, page)
	case !isSent:
		c.write(w, http.StatusOK, page)
	}
}

// act runs the action of a submitted form, and records it in the logs.
func (c *Console) act(r *http.Request, route pages.Route, req *pages.Request) outcome {
	var next string
	err := c.runLimited(r, route.IsCostly(req, req.Form.Get("action")), func(ctx context.Context) (err error) {
		next, err = route.Act(ctx, req)
		return err
	})
	c.auditAction(r, req.User, err)
	if err != nil || req.Answer != "" {
		return outcome{err: err}
	}
	c.o.Logger.Info("console action", "action", req.Form.Get("action"),
		"page", r.URL.Path+view.With(req.Query), "user", view.Line(req.User, 100), "from", r.RemoteAddr)
	return outcome{next: next}
}

// runLimited runs f with a timeout, and limits how many such calls run at once. f is not cancelled
// if the browser disconnects, because cancelling a Kafka request would close a connection that the
// session's other pages share.
func (c *Console) runLimited(r *http.Request, costly bool, f func(context.Context) error) error {
	limit := c.work
	if costly {
		limit = c.scans
	}
	err := errBusy
	limit.run(r.Context(), workCooldown, func() {
		ctx, cancel := context.WithTimeout(c.ctx, waitTimeout)
		defer cancel()
		err = f(ctx)
	})
	return err
}

func (c *Console) write(w http.ResponseWriter, status int, page *view.Page) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(page.HTML()))
}
