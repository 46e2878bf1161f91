package userfile

import (
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"
)

// A call that hangs cannot be interrupted, and occupies a thread. These limit such threads.
const (
	maxWaitersOfPath = 1000
	maxSilentPaths   = 32
)

// ErrNoAnswer is the error of a file that hangs, or is too slow.
var ErrNoAnswer = errors.New("the file does not answer in time; check its disk or mount")

// Mounts and threads belong to the process, so all its servers share this state.
var paths = pathStates{waiters: map[string]int{}, silent: map[string]bool{}}

// Ask returns the result of call, which may run again later. A path that has not answered counts as
// silent, and fails at once until it answers in time again. So an outage costs one wait.
func Ask[T any](path string, call func() (T, error)) (T, error) {
	return ask(path, patience{limit: Timeout}, call)
}

func ask[T any](path string, p patience, call func() (T, error)) (T, error) {
	var none T
	noAnswer := &fs.PathError{Op: "read", Path: path, Err: ErrNoAnswer}
	path = filepath.Clean(path)
	isInVain := paths.beginWait(path)
	defer paths.endWait(path)
	if isInVain && p.isLimited() {
		return none, noAnswer
	}
	var result T
	var err error
	if p.run(func() { result, err = call() }) {
		return result, err
	}
	if paths.markSilent(path) {
		go func() {
			probe(p, func() { _, _ = call() })
			paths.markAnswering(path)
		}()
	}
	return none, noAnswer
}

// probe repeats call until it returns in time. A call on a mount that has been replaced may never
// return, so probe does not depend on the previous call. The pauses grow with the outage, so that a
// whole year leaves only about 130 threads behind.
func probe(p patience, call func()) {
	silentSince := time.Now()
	for p.isLimited() {
		began := time.Now()
		patience{limit: max(p.limit, time.Since(silentSince)/8), isAlwaysLimited: true}.run(call)
		if time.Since(began) < p.limit {
			return
		}
	}
}

// pathStates tells for which paths a wait is in vain.
type pathStates struct {
	mu      sync.Mutex
	waiters map[string]int
	silent  map[string]bool
}

func (p *pathStates) beginWait(path string) (isInVain bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiters[path]++
	return p.silent[path] || p.silent[filepath.Dir(path)] || p.waiters[path] > maxWaitersOfPath || len(p.silent) >= maxSilentPaths
}

func (p *pathStates) endWait(path string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiters[path]--
	if p.waiters[path] == 0 {
		delete(p.waiters, path)
	}
}

func (p *pathStates) markSilent(path string) (isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isNew = !p.silent[path]
	p.silent[path] = true
	return isNew
}

func (p *pathStates) markAnswering(path string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.silent, path)
}
