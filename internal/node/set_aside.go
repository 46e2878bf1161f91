package node

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/storage/log/logfile"
)

// setAside describes the data in one log or metadata directory that is kept but not served, such as
// stray logs.
type setAside struct {
	path        string
	directories int
	bytes       int64
}

// workingDirs returns the log and metadata directories of a running node. It omits failed and hung
// log directories, because an access to them may block.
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

// findSetAside scans the healthy directories for data that is kept but not served, such as stray
// logs.
func (n *Node) findSetAside() (found []setAside) {
	inTrash := func(id [16]byte) bool { return n.Image().Trashed(id) != nil }
	for _, path := range n.workingDirs() {
		// Ignore the error: if the disk has failed, the next write to it reports that.
		directories, bytes, _ := logfile.SetAsideSize(n.disk, path, inTrash)
		if directories > 0 {
			found = append(found, setAside{path, directories, bytes})
		}
	}
	return found
}

// searchTimeout is how long callers wait for a scan of the disks, measured from the start of the
// scan.
const searchTimeout = time.Second

// diskSearch scans the disks for set-aside data whenever the node's problems are requested, because
// another process may remove that data at any time. At most one scan runs at a time. If a disk is
// slow or hangs, callers get the result of the previous scan.
type diskSearch struct {
	mu      sync.Mutex
	found   []setAside
	running chan struct{} // closed when the current scan ends; nil if no scan is running
	began   time.Time
	closed  bool
}

func (s *diskSearch) report(search func() []setAside, report health.Report) {
	done, began := s.start(search)
	if done != nil {
		timer := time.NewTimer(searchTimeout - time.Since(began))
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

// total returns the number and size of the directories that are kept but not served, such as stray
// logs. It reuses the last scan of the disks. That scan is fresh, because a metrics scrape first
// collects the node's health problems, which starts a scan.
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

// start starts a scan unless one is running. It returns a channel that is closed when the scan
// ends, and the scan's start time. After close it starts nothing, and the channel may be nil.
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

// close waits for the running scan, and prevents further scans.
func (s *diskSearch) close() {
	s.mu.Lock()
	s.closed = true
	running := s.running
	s.mu.Unlock()
	if running != nil {
		<-running
	}
}
