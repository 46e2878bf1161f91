// Package wake tells a goroutine that it has new work.
package wake

// Up wakes the goroutine that receives from c, and never blocks. The channel must have a capacity
// of one.
//
// The caller must make the work available before calling Up, and the goroutine must check for all
// work after each receive. If c is full, Up does nothing. No work is missed, because a wake-up is
// already pending.
func Up(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
