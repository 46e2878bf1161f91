// Package upkeep looks after an archive without a cluster: it lists, verifies and prunes the
// generations.
package upkeep
