// Package membership decides whether a node may start, and keeps the node registered in its
// cluster.
//
// # The decision
//
// Most mistakes of an operator show at a start, and each looks harmless on its own. An unmounted
// disk looks like a first start. Controllers that were restored from a backup look as if topics had
// been deleted. A cloned machine looks like a restart. So a node compares four kinds of facts: its
// settings, its directories, the responses of other nodes, and the current metadata.
//
// [Decide] is a pure function from these facts to a verdict: serve, wait or refuse. A node waits if
// another node can resolve the problem, and refuses if only a change on its own machine can. A
// [Member] gathers the facts and acts on the verdict. Begin with the table in decide.go, and see
// docs/decisions/0025-the-start-is-one-decision.md.
//
// The decision protects these invariants, as far as the facts can show a violation:
//
//   - A node that has been part of a cluster does not create an empty cluster.
//   - A voter that has lost its log does not vote until it has caught up.
//   - No change of the settings lets two leaders of the metadata log be elected.
//   - A broker does not act on metadata that lacks topics or settings which it has seen.
//   - Two processes do not run with the same node id.
//
// # The registration
//
// A [Registration] registers a broker with the active controller and sends its heartbeats. It asks
// the controller to fence the broker while the broker cannot apply metadata or use its disks.
//
// # Vocabulary
//
//   - The node state ([NodeState]) is a file in each directory that records the node's ids, its
//     directories, and the newest metadata that it has seen.
//   - The survey is the read-only inspection of the directories at the start.
//   - Hello is gregor's own request with which two nodes exchange their identities. The startup
//     server answers it until the real servers run. A caller is a node that has contacted the
//     startup server.
//   - A node has a past if its directories show that it has been part of a running cluster.
//   - Two metadata logs have different histories if they have different batches at the same offset.
//   - Metadata is current once the node has applied it up to a high watermark that a leader has
//     reported during this start.
//   - Static voters come from controller.quorum.voters. Dynamic voters are stored in the metadata
//     log (KIP-853).
//   - To found a cluster is to begin a new, empty metadata log.
package membership
