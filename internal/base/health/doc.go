// Package health is the list of what is wrong with a node now. A log line tells of an event, and is soon gone. A problem is a state
// that lasts until somebody acts or its cause ends. Each kind of problem is a metric, an alert and a finding of gregor doctor,
// and all three are made from the table of kinds here.
//
// A part tells the [Board] of its node in one of two ways. With [Board.Watch] it derives its problems from its state whenever
// somebody asks, so none can be forgotten on the board. That is the better way. A loop that only knows how its last attempt went
// uses [Board.Set] and [Board.Clear].
//
//	board.go    the problems of one node
//	summary.go  what others see of them; message.go: how gregor doctor asks for it
//	nodes.go    the problems of nodes that the doctor cannot ask itself
//	recent.go   failures that count for as long as they recur
//	kind.go     what is said about a kind of problem; kinds_*.go: the kinds
package health
