// Package growth checks that the cost of a request depends on how much it returns or changes, and
// not on how much state the broker has.
//
//	make bench-growth                           # under two minutes
//	make bench-growth CASES='topics|groups'     # only these kinds of state
//	make bench-growth BENCHFLAGS='-n 3000 -requests Share'
//
// The benchmark gives a broker N items of one kind, such as topics, and sends small requests of
// every client API. It repeats that with 10N items. It prints each request's CPU time and
// allocations, and flags the requests whose cost grows although their response does not.
//
// The broker runs in the test's process, with its disk and remote store in memory. So the results
// include the client's cost, but no disk I/O.
//
// The regular test run grows all kinds of state at once, and compares only the allocations.
//
// To cover a new API, add its request to records_test.go, groups_test.go, admin_test.go or
// web_test.go. To cover a new kind of broker state, add it to held_test.go. The requests whose cost
// is allowed to grow are listed in growth_test.go.
package growth
