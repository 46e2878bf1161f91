// Package install has the commands that concern the program itself.
//
//	version.go  gregor version
//	links.go    gregor links: the names of Kafka's scripts for a binary that was installed alone
package install
