// Package wake tells a goroutine that it has new work.
package wake

// Up wakes the goroutine that receives from c, and never blocks. The channel must have a capacity
// of one.
//
// The caller publishes the work first, and the goroutine looks for all work after each receive.
// Then no work is missed: if c is full, the goroutine has yet to receive and look.
func Up(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
