package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"gregor/internal/admin/console/pages"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/clock"
)

const updateInterval = time.Second

// update is one server-sent event. Its JSON encoding never contains a newline, so content cannot
// break the event framing.
type update struct {
	Sections map[string]string `json:"sections,omitempty"` // Sections maps the ids of changed sections to HTML.
	Problem  string            `json:"problem,omitempty"`
	Login    bool              `json:"login,omitempty"` // Login is set if the session has ended.
	Last     bool              `json:"last,omitempty"`  // Last is set if the page will not change again.
}

// stream rebuilds a page every updateInterval, and sends the changed sections as server-sent
// events.
func (c *Console) stream(w http.ResponseWriter, r *http.Request, route pages.Route, req *pages.Request) {
	if !c.streams.try() {
		busy(w)
		return
	}
	defer c.streams.free()
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	sent := map[string]string{}
	for c.sessionOf(r) != nil {
		u := c.nextUpdate(r, route, req, sent)
		if c.send(w, u) != nil || u.Last || !clock.Sleep(r.Context(), updateInterval) {
			return
		}
	}
	_ = c.send(w, update{Login: true})
}

// nextUpdate rebuilds a page. It returns the sections that differ from sent, and adds them to sent.
func (c *Console) nextUpdate(r *http.Request, route pages.Route, req *pages.Request, sent map[string]string) update {
	var page view.Page
	err := c.runLimited(r, route.IsCostly(req, ""), func(ctx context.Context) error { return route.Fill(ctx, req, &page) })
	if err == nil && req.Finish != nil {
		err = req.Finish(r.Context())
	}
	u := update{Sections: map[string]string{}, Last: page.Final}
	if err != nil {
		u.Problem = view.Line(err.Error(), 100)
	}
	for _, s := range page.Sections {
		if s.Live == "" {
			continue
		}
		if html := s.HTML(); html != sent[s.Live] {
			sent[s.Live], u.Sections[s.Live] = html, html
		}
	}
	return u
}

func (c *Console) send(w http.ResponseWriter, u update) error {
	data, err := json.Marshal(u)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/event-stream")
	return writeNow(w, fmt.Appendf(nil, "data: %s\n\n", data), waitTimeout)
}
