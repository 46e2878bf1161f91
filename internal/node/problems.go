package node

import (
	"gregor/internal/admin/balance/watch"
	"gregor/internal/base/health"
)

// The board asks a part from the step of the start at which the part can answer. So a node that waits at its start already shows
// what is wrong. The parts last as long as the node, and so as the board.

// watchParts has the board ask the parts that exist from the beginning.
func (n *Node) watchParts() {
	n.problems.Watch(n.listeners.ReportProblems)
	n.problems.Watch(n.audit.ReportProblems)
}

// watchSettings has the board ask for dynamic settings that cannot be applied.
func (n *Node) watchSettings() {
	n.problems.Watch(n.dynamicConfig.ReportProblems)
}

// watchBroker has the board ask the parts that serve clients.
func (n *Node) watchBroker() {
	n.problems.Watch(n.broker.server.Server().ReportProblems)
	n.problems.Watch(n.broker.groupSettings.ReportProblems)
}

// watchBalance has the board ask for reassignments that stall, and for brokers with too little to do or with other settings.
// The broker follows the metadata.
func (n *Node) watchBalance() {
	var watcher watch.Watcher
	n.problems.Watch(n.broker.replicas.ReportMoves)
	n.problems.Watch(func(report health.Report) { watcher.Report(n.Image(), n.NodeID(), report) })
}

// watchStorage has the board ask the directories, the replicas and the coordinators. These parts have been started.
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
}
