// Package balance is `gregor balance` and `gregor decommission`: their options and their output. The packages below
// internal/admin/balance do the work.
//
//	options.go       the options of both
//	balance.go       gregor balance
//	decommission.go  gregor decommission
//	session.go       the connection, the output, and how a run ends
//	preview.go       the cluster before and after
//	progress.go      the progress bar
//	json.go          a plan as kafka-reassign-partitions reads it
package balance
