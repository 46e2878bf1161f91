// Package install implements the commands that concern the program itself. `gregor version` prints
// its version. `gregor links` creates the names of Kafka's scripts for a binary that was installed
// alone: symbolic links, or batch files on Windows.
package install
