// Package zkshell is zookeeper-shell, with the commands and the output of ZooKeeper's own.
//
//	shell.go     the options; one command, or a dialogue
//	commands.go  the table of commands, and those about nodes
//	acl.go       getAcl, setAcl
//	watches.go   addWatch, removewatches
//	session.go   close, connect, history, redo, ...
//	print.go     a node as text and as JSON
//	editor.go    editing a line, with history and completion
//	keyboard.go  Ctrl-C while the editor has the terminal
//	dialer.go    -zk-tls-config-file
package zkshell
