package node

// watchParts has the board ask the parts that exist from the beginning. They last as long as the node, and so as the board.
func (n *Node) watchParts() {
	n.problems.Watch(n.listeners.Problems)
	n.problems.Watch(n.audit.Problems)
}

// watchBroker has the board ask the parts that serve clients.
func (n *Node) watchBroker() {
	n.problems.Watch(n.broker.server.Server().Problems)
	n.problems.Watch(n.broker.groupSettings.Problems)
}
