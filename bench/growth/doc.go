// Package growth checks that a request costs as much as what it returns or changes, and not as much
// as what the broker holds.
//
//	make bench-growth                           # under two minutes
//	make bench-growth CASES='topics|groups'     # only these things
//	make bench-growth BENCHFLAGS='-n 3000 -requests Share'
//
// It sends small requests of every API for clients to a broker that holds N of one thing, and again
// with 10N. It prints the processor time and the allocations of each, and marks those that grow
// although their answer does not. The broker runs in the process of the test, with its disk and its
// remote store in memory, so the figures include the client and leave the disk out.
//
// The gate does the same with all things at once, and compares only the allocations.
//
// To cover a new API, add its request to the requests for records, groups, administration or the
// web. To cover a new kind of broker state, add it to held_test.go. The costs that are allowed to
// grow are listed in growth_test.go.
package growth
