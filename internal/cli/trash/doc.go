// Package trash is `gregor trash`, which lists, restores and removes deleted topics.
//
//	trash.go    what the commands share, and list
//	restore.go  restore
//	empty.go    empty
package trash
