package node

import (
	"gregor/internal/admin/balance/watch"
	"gregor/internal/base/health"
)

// The health board collects the problems of a node by polling its parts. Each part is registered as
// soon as it can be polled, so a node that is stuck in its start already shows what is wrong. Parts
// are never unregistered, because they live as long as the board.

// watchParts registers the settings, the listeners and the audit log with the health board.
func (n *Node) watchParts() {
	n.problems.Watch(func(report health.Report) {
		for _, w := range n.live.Load().Ignored() {
			report(health.Problem{Kind: health.DoubtfulSetting, Subject: w.Key, Detail: w.Message})
		}
	})
	n.problems.Watch(n.listeners.ReportProblems)
	n.problems.Watch(n.audit.ReportProblems)
}

// watchBroker registers the broker's server and the group settings with the health board.
func (n *Node) watchBroker() {
	n.problems.Watch(n.broker.server.Server().ReportProblems)
	n.problems.Watch(n.broker.groupSettings.ReportProblems)
}

// watchBalance makes the health board report stalled reassignments, underused brokers, and brokers
// whose settings differ. The broker must already be subscribed to the metadata.
func (n *Node) watchBalance() {
	var watcher watch.Watcher
	n.problems.Watch(n.broker.replicas.ReportMoves)
	n.problems.Watch(func(report health.Report) { watcher.Report(n.Image(), n.NodeID(), report) })
}

// watchStorage registers the controller, the directories, the replicas and the coordinators with
// the health board. These parts must have been started.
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
	n.problems.Watch(n.reportValidation)
	n.problems.Watch(b.mirrors.ReportProblems)
}
