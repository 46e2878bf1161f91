//go:build race

package kit

// Race reports whether the race detector is enabled. It makes a test about seven times slower.
const Race = true
