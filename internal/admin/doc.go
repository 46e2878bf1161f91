// Package admin contains no code. Its subpackages operate a running cluster:
//
//   - balance moves replicas between brokers and disks, and decommissions nodes.
//   - doctor checks the health of a cluster, and recommends remedies.
//   - records reads, filters, saves and loads the records of a topic.
//   - console is the web console, which also offers balancing and the doctor's checks.
//
// The packages share one rule: they change a cluster only as clients, even when they run inside a
// broker. So the brokers authorize and audit every change.
package admin
