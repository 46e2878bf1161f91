// Package backup measures gregor backup beside a plain copy of the same bytes.
//
//	make bench-backup
//
// The plain copy takes the segment files of the topic to the same store, and back into a directory
// on the broker's disk. Each round has both sides, so that a change in the machine's speed affects
// them alike. Most cases limit the disk to a usual speed.
package backup
