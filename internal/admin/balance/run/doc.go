// Package run looks at a cluster and carries a goal out, only through Kafka's APIs. So it also works on Apache Kafka.
//
// A run plans once, and checks each move against the current state of the cluster before it starts it. When the moves are over it
// looks at the whole cluster, and plans again if something has happened. It keeps its state in the cluster, as marks among the dynamic
// settings of all brokers, so any process can go on with it or cancel it. It never changes a reassignment, a throttle entry or a lower
// rate of somebody else, and it neither starts nor cancels a move if that would leave fewer replicas in sync.
//
// The API:
//
//	options.go      what a caller chooses, and what it is told
//	look.go         Look, and the cheaper look at some moves
//	execute.go      Execute: the loop of a run
//	end.go          Cancel, and how any run ends
//	running.go      Running and IsUnfinished
//	warnings.go     Warnings
//	permissions.go  Check, and the topics that a user may not see
//
// The decisions, which ask nobody and get the time from their caller:
//
//	survey.go    from the answers to a plan.Cluster
//	facts.go     what a look at some moves has shown
//	move.go      whether a move may begin, what has become of it, and whether it may be taken back
//	choose.go    which moves and elections come next, and what has changed since a plan
//	planner.go   what the next plan is for, and when to give up
//	pace.go      rates, the time left, and stalls
//	throttle.go  how lists and rates change
//	marks.go     the names of the marks
//
// The steps:
//
//	claim.go     one run at a time
//	conclude.go  plans, and the last elections
//	start.go     the start of moves
//	follow.go    the running moves
//	compare.go   whether the brokers of a move keep its records alike
//	stuck.go     moves that give way to others, and why they are stuck
//	limiter.go   the throttle
//
// The requests:
//
//	client.go    the way to the brokers, errors and retries
//	requests.go  metadata, log directories, reassignments and elections
//	settings.go  settings of topics and brokers
//
// # The steps of a balancing
//
//  1. balance/run asks the brokers for their partitions and disks, as any client could.
//  2. balance/plan, a pure function, turns that and a goal into moves.
//  3. run marks a few moves in the cluster's settings, throttles them, and starts them with Kafka's reassignments. A later
//     process finds the marks, and goes on (decision 31).
//  4. It elects the preferred leaders, removes throttles and marks, and looks again.
//
// The commands, the console, gregor migrate and balance/auto differ only in their goal and their way to the brokers.
package run
