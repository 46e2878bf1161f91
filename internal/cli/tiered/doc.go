// Package tiered has the options and the output of gregor tiered. The work is done in internal/tiered/check and
// internal/tiered/restore.
//
//	tiered.go   the commands, and their way to the cluster and to the store
//	check.go    gregor tiered check
//	restore.go  gregor tiered restore
//	plan.go     the text of a restore's plan
//	generations.go  gregor tiered generations
//	claim.go    gregor tiered claim
package tiered
