package node

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/storage/log/logfile"
)

// setAside is the stray or set-aside data of one log or metadata directory.
type setAside struct {
	path        string
	directories int
	bytes       int64
}

// workingDirs returns the directories of a running node, without those on failed disks, which may hang.
func (n *Node) workingDirs() []string {
	paths := slices.Clone(n.live.Load().Directories())
	if n.storage.dirs == nil {
		return paths
	}
	for _, d := range n.storage.dirs.Dirs() {
		paths = slices.DeleteFunc(paths, func(path string) bool { return (d.Err != nil || d.Hung) && path == d.Path })
	}
	return paths
}

// findSetAside searches the disks.
func (n *Node) findSetAside() (found []setAside) {
	inTrash := func(id [16]byte) bool { return n.Image().Trashed(id) != nil }
	for _, path := range n.workingDirs() {
		directories, bytes, _ := logfile.SetAsideSize(n.disk, path, inTrash) // a write will report an error
		if directories > 0 {
			found = append(found, setAside{path, directories, bytes})
		}
	}
	return found
}

// searchPatience is how long after its start a search of the disks is waited for.
const searchPatience = time.Second

// diskSearch finds set-aside data. Only the disk can tell it, because another process may remove it. It searches when somebody asks for
// problems, one search at a time. If a disk is slow or hangs, the answer is the result of the search before.
type diskSearch struct {
	mu      sync.Mutex
	found   []setAside
	running chan struct{} // closed at the end of the search; nil if none runs
	began   time.Time
	closed  bool
}

func (s *diskSearch) report(search func() []setAside, report health.Report) {
	done, began := s.start(search)
	if done != nil {
		timer := time.NewTimer(searchPatience - time.Since(began))
		defer timer.Stop()
		select {
		case <-done:
		case <-timer.C:
		}
	}
	for _, a := range s.last() {
		detail := fmt.Sprintf("directories named *-stray: %d, with %d bytes", a.directories, a.bytes)
		report(health.Problem{Kind: health.SetAsideData, Subject: a.path, Detail: detail})
	}
}

// total sums up the last search. A scrape asks for the problems first, so its gauges need no search of their own.
func (s *diskSearch) total() (directories int, bytes int64) {
	for _, a := range s.last() {
		directories += a.directories
		bytes += a.bytes
	}
	return directories, bytes
}

func (s *diskSearch) last() []setAside {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.found
}

// start starts a search unless one runs, and returns the one that runs then.
func (s *diskSearch) start(search func() []setAside) (done <-chan struct{}, began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running != nil || s.closed {
		return s.running, s.began
	}
	s.running = make(chan struct{})
	s.began = time.Now()
	go func() {
		found := search()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.found = found
		close(s.running)
		s.running = nil
	}()
	return s.running, s.began
}

// close waits for the search that runs, and allows no other.
func (s *diskSearch) close() {
	s.mu.Lock()
	s.closed = true
	running := s.running
	s.mu.Unlock()
	if running != nil {
		<-running
	}
}
