// Package balance tests `gregor balance` and `gregor decommission` against brokers that run as
// processes.
//
// The tests cover adding a fourth broker, the commands' plans, options and output, and how the
// commands reach the cluster when a broker dies. While a command runs, a test can keep a producer
// writing and watch the in-sync replicas.
//
//	go test ./test/features/balance
//
// Add a test here if it needs real processes. Combinations of moves and faults belong in the
// simulation in test/sim/nodes.
package balance
