package controlplane

import (
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/node/membership"
)

// The types in this file wrap the metadata log, so that package membership sees each batch before
// the controller does. Package membership checks the batches against what the node has saved in
// gregor-node.json.
//
// There is one wrapper type for each implementation of the log. A single type would hide the
// optional methods that only some implementations have, and the controller needs those methods.

type watchedMember struct {
	*raft.Member
	by   *membership.Member
	disk *metalog.RetryingDisk
}

func (w watchedMember) Start(h journal.Handler) error {
	w.disk.Start()
	return w.Member.Start(w.by.Watch(w.Member, h))
}

func (w watchedMember) Close() error {
	w.disk.Stop()
	return w.Member.Close()
}

type watchedObserver struct {
	*raft.Observer
	by   *membership.Member
	disk *metalog.RetryingDisk
}

func (w watchedObserver) Start(h journal.Handler) error {
	w.disk.Start()
	return w.Observer.Start(w.by.Watch(w.Observer, h))
}

func (w watchedObserver) Close() error {
	w.disk.Stop()
	return w.Observer.Close()
}

type watchedEngine struct {
	*zk.Engine
	by *membership.Member
}

func (w watchedEngine) Start(h journal.Handler) error { return w.Engine.Start(w.by.Watch(w.Engine, h)) }
