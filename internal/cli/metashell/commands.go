package metashell

import (
	"bufio"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// shell runs commands. As in Kafka's tool, their errors are part of the output.
type shell struct {
	root        node
	out         *bufio.Writer
	interactive bool
	columns     int // the terminal's width, or 0 without a terminal
	workingDir  []string
	history     []string
	exited      bool
	failed      bool // whether a command has printed an error
}

func (s *shell) printf(format string, args ...any) { fmt.Fprintf(s.out, format, args...) }

func (s *shell) fail(format string, args ...any) {
	s.printf(format, args...)
	s.failed = true
}

type command struct {
	name, arguments  string
	minArgs, maxArgs int
	onCommandLine    bool // whether the command also works non-interactively
	run              func(s *shell, args []string)
	summary          string
}

func commands() []command {
	const many = math.MaxInt
	return []command{
		{"cat", "targets [targets ...]", 1, many, true, (*shell).cat, "Show the contents of metadata files."},
		{"cd", "[target]", 0, 1, false, (*shell).cd, "Set the current working directory."},
		{"exit", "", 0, 0, false, (*shell).exit, "Exit the metadata shell."},
		{"find", "[paths [paths ...]]", 0, many, true, (*shell).find, "Search for nodes in the directory hierarchy."},
		{"help", "", 0, 0, false, (*shell).help, "Display this help message."},
		{"history", "[numEntriesToShow]", 0, 1, false, (*shell).showHistory, "Print command history."},
		{"ls", "[targets [targets ...]]", 0, many, true, (*shell).ls, "List metadata nodes."},
		{"man", "cmd", 1, 1, false, (*shell).man, "Show the help text for a specific command."},
		{"pwd", "", 0, 0, false, (*shell).pwd, "Print the current working directory."},
		{"tree", "targets [targets ...]", 1, many, true, (*shell).tree, "Show the contents of metadata nodes in a tree structure."},
	}
}

// commandNames returns the names of the commands that are available in the shell's current mode.
func (s *shell) commandNames() (names []string) {
	for _, c := range commands() {
		if s.interactive || c.onCommandLine {
			names = append(names, c.name)
		}
	}
	return names
}

func (s *shell) lookup(name string) (command, bool) {
	for _, c := range commands() {
		if c.name == name {
			return c, s.interactive || c.onCommandLine
		}
	}
	return command{}, false
}

func (s *shell) execute(words []string) {
	words = slices.DeleteFunc(words, func(word string) bool { return word == "" })
	if len(words) == 0 {
		return
	}
	c, ok := s.lookup(words[0])
	args := words[1:]
	option := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") })
	switch {
	case !ok:
		s.fail("invalid choice: '%s' (choose from '%s')\n", words[0], strings.Join(s.commandNames(), "', '"))
	case slices.Contains(args, "-h") || slices.Contains(args, "--help"):
		s.man(words[:1])
	case option >= 0:
		s.fail("unrecognized arguments: '%s'\n", args[option])
	case len(args) > c.maxArgs:
		s.fail("unrecognized arguments: '%s'\n", strings.Join(args[c.maxArgs:], " "))
	case len(args) < c.minArgs:
		s.fail("too few arguments\n")
	default:
		c.run(s, args)
	}
}

func (s *shell) exit([]string) { s.exited = true }

func (s *shell) help([]string) {
	s.printf("Welcome to the metadata shell. Paths may have the wildcards *, ? and {a,b}.\n\nusage:  {%s} ...\n\n",
		strings.Join(s.commandNames(), ","))
	for _, c := range commands() {
		s.printf("    %-20s %s\n", c.name, c.summary)
	}
}

func (s *shell) man(args []string) {
	c, ok := s.lookup(args[0])
	if !ok {
		s.printf("man: unknown command %s. Type help to get a list of commands.\n", args[0])
		return
	}
	s.printf("%s: %s\n\nusage: %s\n", c.name, c.summary, strings.TrimSpace(c.name+" "+c.arguments))
}

func (s *shell) showHistory(args []string) {
	first := 0
	if len(args) > 0 {
		count, err := strconv.Atoi(args[0])
		if err != nil {
			s.printf("argument numEntriesToShow: could not convert '%s' to Integer (For input string: %[1]q)\n", args[0])
			return
		}
		first = max(0, len(s.history)-count)
	}
	for i := first; i < len(s.history); i++ {
		s.printf("%5d  %s\n", i, s.history[i])
	}
}
