package node

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/health"
	"gregor/internal/log"
)

// watchStorage shows the problems of the directories, the replicas and the coordinators on the node's board. These parts have
// been started.
func (n *Node) watchStorage() {
	n.problems.Watch(func(report health.Report) { n.storage.setAside.report(n.findSetAside, report) })
	n.problems.Watch(n.plane.Controller().ReportProblems)
	b := &n.broker
	if b.server == nil {
		return
	}
	n.problems.Watch(n.storage.dirs.ReportProblems)
	n.problems.Watch(b.replicas.ReportProblems)
	n.problems.Watch(b.groups.ReportProblems)
	n.problems.Watch(b.transactions.Service.ReportProblems)
	n.problems.Watch(b.shares.coordinator.ReportProblems)
	n.problems.Watch(b.shares.manager.ReportProblems)
	n.problems.Watch(b.server.ReportProblems)
}

// workingDirs returns the directories of a running node, without those on failed disks, which may hang.
func (n *Node) workingDirs() []string {
	paths := slices.Clone(n.live.Load().Directories())
	if n.storage.dirs == nil {
		return paths
	}
	for _, d := range n.storage.dirs.Dirs() {
		paths = slices.DeleteFunc(paths, func(path string) bool { return d.Err != nil && path == d.Path })
	}
	return paths
}

// findSetAside returns a problem for each directory with stray or set-aside data.
func (n *Node) findSetAside() (found []health.Problem) {
	for _, path := range n.workingDirs() {
		count, bytes, _ := log.SetAsideSize(n.disk, path) // a write will report an error
		if count > 0 {
			detail := fmt.Sprintf("directories named *-stray: %d, with %d bytes", count, bytes)
			found = append(found, health.Problem{Kind: health.SetAsideData, Subject: path, Detail: detail})
		}
	}
	return found
}

// searchPatience is how long after its start a search of the disks is waited for.
const searchPatience = time.Second

// diskSearch finds problems that only the disk can tell, because another process may end them. It searches when somebody asks, one
// search at a time. If a disk is slow or hangs, the answer is the result of the search before.
type diskSearch struct {
	mu      sync.Mutex
	found   []health.Problem
	running chan struct{} // closed at the end of the search; nil if none runs
	began   time.Time
	closed  bool
}

func (s *diskSearch) report(search func() []health.Problem, report health.Report) {
	done, began := s.start(search)
	if done != nil {
		timer := time.NewTimer(searchPatience - time.Since(began))
		defer timer.Stop()
		select {
		case <-done:
		case <-timer.C:
		}
	}
	s.mu.Lock()
	found := s.found
	s.mu.Unlock()
	for _, p := range found {
		report(p)
	}
}

// start starts a search unless one runs, and returns the one that runs then.
func (s *diskSearch) start(search func() []health.Problem) (done <-chan struct{}, began time.Time) {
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
