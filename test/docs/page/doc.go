// Package page runs the commands of a page of the manual with a shell, as a reader would.
//
// A test opens a page, prepares what the page assumes, and goes through its commands in their
// order:
//
//	p := page.Open(t, "docs/applications/groups.md")
//	p.Broker()
//	consumer := p.Start("kafka-console-consumer.sh")
//	p.Await("--describe", "billing")
//	consumer.Interrupt()
//	p.Rest()
//
// The test fails if it leaves out a command that test/docs/exceptions.txt does not list. Each page
// has an installation of its own in a temporary directory, so its kafka-server-stop.sh stops only
// its own servers.
//
// [Commands] finds the code in a page, and separates commands from settings, sample output and
// fragments. Before a command runs, the installation, called a [Site], replaces the ports, hosts
// and paths of the examples with its own. It refuses a command that would visibly reach outside the
// installation.
//
// In a block with prompts ("$ "), the other lines are the output of the command above them. The
// test fails unless some run of that command prints all of these lines. Their order and their
// spacing do not matter, a word with a digit stands for any word, and "…" stands for any text.
//
// The tests of the pages are under test/docs, and `make e2e` runs them.
package page
