// Package fault injects network and disk failures into a cluster that runs inside one test process.
// It sits between the nodes and their sockets and files, so the nodes run the same code as in
// production.
//
// A [Network] contains a [Machine] for each node. A [Process] is one run of a node on its machine;
// the node uses the methods of the Process to listen, dial and access files. A [Rule] drops or
// delays selected client requests or responses.
//
// The caller must kill each process after its node has stopped, and finally close the network.
package fault
