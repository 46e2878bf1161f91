// Package metashell is kafka-metadata-shell: the metadata of a cluster as a tree of directories and files.
//
// It only reads. Unlike Kafka's tool it does not lock the log directory, so it works beside a running node and never keeps one from
// starting. The files do not tell what is committed, so the last records of a controller's log may still be replaced.
//
//	options.go   the command line
//	files.go     which snapshot and which segments are read
//	replay.go    from their batches to an image
//	tree.go      the image as a tree; texts.go: what its files contain
//	glob.go      paths with wildcards
//	commands.go  the table of commands, and their help
//	browse.go    cat, cd, find and tree; ls.go: ls
//	dialogue.go  commands from standard input; terminal.go: line editing and completion
package metashell
