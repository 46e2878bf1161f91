// Package trash deletes and restores topics in clusters of processes.
package trash
