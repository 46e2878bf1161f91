// Package plan decides where replicas go: a pure function from a cluster and a goal to moves.
//
// # What a balanced cluster is
//
// The rules, of which an earlier one always wins over a later one:
//
//  1. Racks. The replicas of a partition are spread over the racks as evenly as the brokers allow.
//  2. Space. A disk that is more than 85 % full is relieved to 80 %, and balancing fills none beyond 80 %.
//  3. Each broker has its share of the replicas, rounded up or down.
//  4. Each broker has its share of the bytes, within 10 % or 1 MiB. One that is further off is brought within half of that, so that
//     it does not need the next plan when its partitions have grown a little.
//  5. The same two rules hold for the disks of a broker.
//  6. No broker has much more or less of a topic than its share. If one has, all get their share of that topic, rounded up or down.
//  7. The numbers of preferred leaders differ by one at most.
//
// Shares are equal, as far as racks, space and replicas that cannot move allow. A broker that is down or cordoned has no share: it
// keeps what it has. Only racks or a disk that is nearly full take replicas from a cordoned directory.
//
// # How a plan is made
//
// Make builds a model of the cluster, moves replicas about in it, and compares the end with the beginning. So a replica that the
// search has moved three times is copied once, or not at all.
//
// First come the moves that the goal demands. Then the search takes steps that bring the model nearer to the rules, and then it looks
// for cheaper ways to the same result. Finding the cheapest is a bin-packing problem, so only a small cluster is searched completely.
// Leaders come last, because changing them copies nothing.
//
// # Files
//
//	cluster.go   what the planner knows
//	goal.go      what it is asked for
//	plan.go      what it answers
//	loads.go     what each broker has
//	make.go      the order of the work: start here
//
//	model.go     the cluster as the search sees it
//	build.go     from a cluster and a goal to the model
//	space.go     file systems, and how full they may get
//	racks.go     the spread over racks
//	shares.go    the share of each broker and disk
//	topics.go    the share of each broker in a topic
//	step.go      one replica goes to another disk: whether it may, and what that changes
//	score.go     how far the model is from the rules
//	differences.go  brokers that would not keep the records of a topic as well as others
//	draw.go      samples that are the same each time
//
//	demands.go   the moves that a goal demands
//	refusals.go  why a goal cannot be reached
//	ranking.go   which two brokers or disks to even out next
//	repair.go    steps toward the rules
//	refine.go    cheaper ways to the same result
//	exact.go     the complete search of a small cluster
//	leaders.go   preferred leaders
//
//	moves.go     from the model to a plan
//	notes.go     what stays uneven, and why
package plan
