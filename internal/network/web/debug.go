package web

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"runtime"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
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
	span := time.Duration(min(cmp.Or(number("seconds"), 30), 300)) * time.Second
	var profile bytes.Buffer
	switch {
	case s.o.Logs == nil:
		text(w, http.StatusNotFound, "Set web.debug.enable=true for profiles and logs.")
	case name == "/debug/logs" && s.hidesNames(r):
		text(w, http.StatusUnauthorized, "The log has names, so it needs the login of a user with Describe on the cluster.")
	case name == "/debug/logs":
		text(w, http.StatusOK, string(s.o.Logs()))
	case name == "profile":
		if err := pprof.StartCPUProfile(&profile); err != nil {
			text(w, http.StatusConflict, err.Error())
			return
		}
		clock.Sleep(r.Context(), span)
		pprof.StopCPUProfile()
		download(w, &profile)
	case name == "mutex" && number("seconds") > 0:
		if !recordLockWaits(r.Context(), span) {
			text(w, http.StatusConflict, "Another request is recording the waits for locks.")
			return
		}
		fallthrough
	case pprof.Lookup(name) != nil:
		_ = pprof.Lookup(name).WriteTo(&profile, number("debug"))
		download(w, &profile)
	default:
		text(w, http.StatusNotFound,
			"There are /debug/logs, and below /debug/pprof/: profile?seconds=N, mutex?seconds=N, heap, allocs, goroutine.")
	}
}

// recordingLockWaits is held during recordLockWaits. Like the profile, it belongs to the process.
var recordingLockWaits sync.Mutex

// recordLockWaits adds the waits for locks during the given time to the mutex profile. At other
// times none are recorded, because that costs time. It returns false if it is already running.
func recordLockWaits(ctx context.Context, span time.Duration) bool {
	if !recordingLockWaits.TryLock() {
		return false
	}
	defer recordingLockWaits.Unlock()
	before := runtime.SetMutexProfileFraction(1)
	defer runtime.SetMutexProfileFraction(before)
	clock.Sleep(ctx, span)
	return true
}

func download(w http.ResponseWriter, b *bytes.Buffer) {
	w.Header().Set("Content-Type", "application/octet-stream")
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(ioTimeout))
	_, _ = b.WriteTo(w)
}
