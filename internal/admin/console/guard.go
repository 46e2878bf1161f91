package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"gregor/internal/config"
)

const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.serving.RLock()
	defer c.serving.RUnlock()
	h := w.Header()
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Frame-Options", "DENY")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	switch {
	case c.ctx.Err() != nil:
		http.Error(w, "The broker is stopping.", http.StatusServiceUnavailable)
	// Check the host name to prevent DNS rebinding. If another site's name resolves to this
	// console, the browser treats that site's requests as same-origin, and the origin check below
	// passes.
	case c.o.InsecureHost != nil && !c.o.InsecureHost(r):
		http.Error(w, "The console does not answer under this name. Use localhost or its address, or add the name to web.allowed.hosts.",
			http.StatusForbidden)
	case c.open != nil && c.o.InsecureHost == nil && !config.IsLoopback((&url.URL{Host: r.Host}).Hostname()):
		http.Error(w, "A console without login answers only as localhost. Use that name, or set web.console=login.", http.StatusForbidden)
	case c.origins.Check(r) != nil || embedded(r):
		http.Error(w, "This request comes from another site. Open the console itself.", http.StatusForbidden)
	case len(r.URL.RawQuery) > maxQueryBytes:
		http.Error(w, "The address is too long. Search for a shorter text.", http.StatusRequestURITooLong)
	case !c.admitted.try():
		busy(w)
	default:
		defer c.admitted.free()
		c.admit(w, r)
	}
}

// embedded reports whether another site is loading this URL as a frame, image or other subresource.
// That site could not read the response, but could put load on the broker.
func embedded(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return (site == "cross-site" || site == "same-site") && r.Header.Get("Sec-Fetch-Dest") != "document"
}

// admit sets deadlines, reads the form, and routes the request. Only a few handlers may run at
// once, so the form is read first: a slow upload must not block other users.
func (c *Console) admit(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	defer context.AfterFunc(c.ctx, func() { cancel(errors.New("the broker is stopping")) })()
	r = r.WithContext(ctx)
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(4 * waitTimeout))
	if r.Method == http.MethodPost {
		_ = control.SetReadDeadline(time.Now().Add(waitTimeout))
		r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
		if r.ParseForm() != nil {
			http.Error(w, "The form is invalid, or larger than 256 KiB. Go back and shorten it.", http.StatusBadRequest)
			return
		}
		_ = control.SetReadDeadline(time.Time{})
	}
	c.mux.ServeHTTP(response{w, &c.serving}, r)
}
