// Package page runs the commands of a page of the manual with a shell, as a reader would.
//
// A test opens a page, prepares what the page assumes, and goes through its commands in their order:
//
//	p := page.Open(t, "docs/groups.md")
//	p.Broker()
//	consumer := p.Start("kafka-console-consumer.sh")
//	p.Await("--describe", "billing")
//	consumer.Interrupt()
//	p.Rest()
//
// The test fails if it leaves out a command that test/docs/exceptions.txt does not list. Each page has an installation of its own
// in a temporary directory, so its kafka-server-stop.sh stops only its own servers.
//
//	markdown.go       finds the code in a page
//	commands.go       tells commands from settings, output and fragments
//	exceptions.go     reads the list of the commands that are not run
//	page.go           goes through the commands of a page
//	site.go           the installation, its files and its servers
//	localize.go       replaces the ports, hosts and paths of the examples, and refuses what would leave the installation
//	shell.go          runs one command; group_linux.go and group_other.go signal its processes
package page
