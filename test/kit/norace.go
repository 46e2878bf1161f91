//go:build !race

package kit

// Race tells whether the race detector watches.
const Race = false
