package console

import (
	"context"
	"errors"
	"net/http"
	"time"

	"gregor/internal/admin/console/pages"
	"gregor/internal/base/clock"
)

// downloadTimeout limits how long a download waits for a browser that takes no more bytes.
const downloadTimeout = 30 * time.Second

// finish does the slow rest of a request: it waits for a search, or sends a download. Neither needs
// a slot for work, because the budget of the searches limits them. finish reports whether it has
// sent the response.
func (c *Console) finish(w http.ResponseWriter, r *http.Request, req *pages.Request) (isSent bool, err error) {
	if req.Finish == nil && req.Download == nil {
		return false, nil
	}
	// A browser waits only briefly for a search, so the long searches of scripts do not shut it
	// out.
	if req.Download != nil || !req.Updates {
		if !c.waits.try() {
			return false, errBusy
		}
		defer c.waits.free()
	}
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Time{})
	_ = control.SetWriteDeadline(time.Time{})
	defer func() { _ = control.SetWriteDeadline(time.Now().Add(waitTimeout)) }()
	ctx, cancel := c.whileLoggedIn(r)
	defer cancel()
	if req.Download == nil {
		return false, req.Finish(ctx)
	}
	file := &attachment{w: w, download: req.Download}
	err = req.Download.Write(ctx, file)
	if err != nil && file.hasBegun {
		// The status 200 is sent. Only a broken response tells a browser or curl that the file is
		// cut.
		panic(http.ErrAbortHandler)
	}
	return err == nil, err
}

// whileLoggedIn returns a context that ends with the request or its session. Until then the session
// does not count as idle.
func (c *Console) whileLoggedIn(r *http.Request) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(r.Context())
	if c.open == nil {
		go func() {
			for clock.Sleep(ctx, updateInterval) {
				if c.sessionOf(r) == nil {
					cancel(errors.New("the session has ended; log in again"))
				}
			}
		}()
	}
	return ctx, func() { cancel(nil) }
}

// attachment is the body of a download. It sends the headers with the first write, so that an error
// before that write can still be shown as a page.
type attachment struct {
	w        http.ResponseWriter
	download *pages.Download
	hasBegun bool
}

func (a *attachment) Write(data []byte) (int, error) {
	if !a.hasBegun {
		a.hasBegun = true
		a.w.Header().Set("Content-Type", a.download.ContentType)
		a.w.Header().Set("Content-Disposition", `attachment; filename="`+a.download.Name+`"`)
	}
	if err := writeNow(a.w, data, downloadTimeout); err != nil {
		return 0, err
	}
	return len(data), nil
}

// writeNow sends a part of a long response.
func writeNow(w http.ResponseWriter, data []byte, timeout time.Duration) error {
	w.Header().Set("X-Accel-Buffering", "no") // Keep an nginx proxy from buffering the response.
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(timeout))
	// Clear the deadline afterwards, because HTTP/2 ends a stream at its deadline even while no
	// write is in progress.
	defer control.SetWriteDeadline(time.Time{})
	if _, err := w.Write(data); err != nil {
		return err
	}
	return control.Flush()
}
