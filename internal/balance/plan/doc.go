// Package plan decides where replicas go: a pure function from a cluster and a goal to moves.
//
//	cluster.go  what the planner knows
//	goal.go     what it is asked for
//	plan.go     what it answers
package plan
