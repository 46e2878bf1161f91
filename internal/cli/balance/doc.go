// Package balance implements the options and the output of `gregor balance` and `gregor
// decommission`. The packages below internal/admin/balance plan and execute the replica moves.
//
// By default both commands only print a preview of the plan. With --execute they start a run, which
// carries out the moves and may replan along the way.
package balance
