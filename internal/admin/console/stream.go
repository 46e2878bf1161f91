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
		u := update{Sections: map[string]string{}}
		err := c.runLimited(r, route.IsCostly(req, ""), func(ctx context.Context) error {
			var page view.Page
			err := route.Fill(ctx, req, &page)
			for _, s := range page.Sections {
				if s.Live == "" {
					continue
				}
				if html := s.HTML(); html != sent[s.Live] {
					sent[s.Live], u.Sections[s.Live] = html, html
				}
			}
			return err
		})
		if err != nil {
			u.Problem = view.Line(err.Error(), 100)
		}
		if send(w, u) != nil || !clock.Sleep(r.Context(), updateInterval) {
			return
		}
	}
	_ = send(w, update{Login: true})
}

func send(w http.ResponseWriter, u update) error {
	data, err := json.Marshal(u)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // Keep an nginx proxy from buffering events.
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(waitTimeout))
	// Clear the deadline afterwards, because HTTP/2 ends a stream at its deadline even while no
	// write is in progress.
	defer control.SetWriteDeadline(time.Time{})
	if _, err := fmt.Fprintf(w, "data: %s\n\n", data); err != nil {
		return err
	}
	return control.Flush()
}
