// Package assign has the assignors of the broker: pure functions that say which member of a group gets which partitions or tasks.
//
// Files:
//
//	task.go     what is assigned
//	pool.go     topics with the same subscribers
//	queue.go    members by their load
//	spread.go   equal parts for members with the same subscription
//	uniform.go  "uniform", for consumer groups
//	range.go    "range", for consumer groups
//	simple.go   "simple", for share groups
//	sticky.go   "sticky", for streams groups: active, warm-up and standby tasks; sticky_loads.go finds the thread for a task
package assign
