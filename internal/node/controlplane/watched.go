package controlplane

import (
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/node/membership"
)

// The wrappers in this file show each batch of the metadata log to package membership before the
// controller gets it. That package compares the log with what the node has saved in
// gregor-node.json. Each implementation of the log needs its own wrapper type, because the
// controller also uses optional methods that only some implementations have.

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
