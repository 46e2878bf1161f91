//go:build !race

package kit

// Race reports whether the race detector is enabled.
const Race = false
