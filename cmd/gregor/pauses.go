package main

import "time"

// limitPauses keeps a timer running, which works around a race in the runtime of Go 1.27.
//
// If a goroutine enters a blocking system call just as the garbage collector stops the world, the
// collector may miss that goroutine. The whole process then stands still until the call returns, a
// timer is due, or a minute has passed. A tool or a starting server that reads its standard input
// may have no other timer.
func limitPauses() { time.AfterFunc(time.Second, limitPauses) }
