// Package install has the commands that concern the program itself.
//
//	version.go  gregor version
//	commit.go   the commit, for other tools
//	links.go    gregor links: the names of Kafka's scripts for a binary that was installed alone
//	link_*.go   one link: a symbolic link, or on Windows a batch file
package install
