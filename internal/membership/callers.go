package membership

// greeted notes what a client of the greeter has said of itself, if it may act as a node. A caller can make the start wait or refuse.
//
// The node has no ACLs yet, so it decides as the new cluster would that it may be about to begin. With
// allow.everyone.if.no.acl.found every client could do everything there.
func (m *Member) greeted(principal string, c Caller) {
	if m.mayKnowProblems(principal) || m.o.Live.Load().Bool("allow.everyone.if.no.acl.found") {
		m.peers.called(c)
	}
}
