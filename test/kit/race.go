//go:build race

package kit

// Race tells whether the race detector watches. It makes a test some seven times slower.
const Race = true
