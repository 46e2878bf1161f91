package web

import (
	"bytes"
	"cmp"
	"net/http"
	"runtime/pprof"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/clock"
)

// debug serves the paths that `go tool pprof` expects. Package net/http/pprof is not used:
// importing it adds them to the default HTTP server of any program that embeds a broker.
func (s *Server) debug(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/debug/pprof/")
	number := func(key string) int {
		n, _ := strconv.Atoi(r.URL.Query().Get(key))
		return max(n, 0)
	}
	var profile bytes.Buffer
	switch {
	case s.o.Logs == nil:
		text(w, http.StatusNotFound, "Set web.debug.enable=true for profiles and logs.")
	case name == "/debug/logs":
		text(w, http.StatusOK, string(s.o.Logs()))
	case name == "profile":
		if err := pprof.StartCPUProfile(&profile); err != nil {
			text(w, http.StatusConflict, err.Error())
			return
		}
		clock.Sleep(r.Context(), time.Duration(min(cmp.Or(number("seconds"), 30), 300))*time.Second)
		pprof.StopCPUProfile()
		download(w, &profile)
	case pprof.Lookup(name) != nil:
		_ = pprof.Lookup(name).WriteTo(&profile, number("debug"))
		download(w, &profile)
	default:
		text(w, http.StatusNotFound, "There are /debug/logs, and below /debug/pprof/: profile?seconds=N, heap, allocs, goroutine.")
	}
}

func download(w http.ResponseWriter, b *bytes.Buffer) {
	w.Header().Set("Content-Type", "application/octet-stream")
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(ioTimeout))
	_, _ = b.WriteTo(w)
}
