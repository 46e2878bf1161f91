package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli"
	"gregor/internal/cli/tool"
	"gregor/test/docs/page"
	"gregor/test/kit"
)

var (
	// toolCall matches the name of one of our tools and its arguments.
	toolCall   = regexp.MustCompile(`(?:^|bin/|\| )(?:gregor ([a-z][\w.-]*)|((?:kafka|zookeeper)-[\w-]+(?:\.sh\b|\b )))([^|;&)\n]*)`)
	subcommand = regexp.MustCompile(`^[a-z][a-z-]*$`)
	helpWord   = regexp.MustCompile(`[\w-]+(?:\.[\w-]+)*`)
	makeCall   = regexp.MustCompile(`(?:^|&& |sudo )make ([a-z][\w-]*)`)
)

// TestFragments covers the commands in the docs that no test executes. It checks that the tools,
// subcommands, options and make targets that they name exist.
func TestFragments(t *testing.T) {
	makefile, checked := page.Read(t, "Makefile")+page.Read(t, "bench/bench.mk"), 0
	help := helpTexts{}
	for name, commands := range manual(t) {
		run := page.ToRun(t, name)
		for _, c := range commands {
			if slices.Contains(run, c) {
				continue
			}
			for _, call := range toolCall.FindAllStringSubmatch(c.Text, -1) {
				checked++
				if unknown := help.unknownWords(t, strings.TrimSpace(call[1]+call[2]), strings.Fields(call[3])); unknown != nil {
					t.Errorf("%s:%d: the program's help does not know %q in: %s", name, c.Line, unknown, c.Text)
				}
			}
			for _, call := range makeCall.FindAllStringSubmatch(c.Text, -1) {
				if !strings.Contains(makefile, "\n"+call[1]+":") {
					t.Errorf("%s:%d: the Makefile has no target %s", name, c.Line, call[1])
				}
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d fragments found: the test does not read the pages", checked)
	}
}

// helpTexts has the words that each call of a tool's help has printed.
type helpTexts map[string][]string

// unknownWords returns the subcommand or options in args that the tool's help does not mention. If
// the tool itself does not exist, it returns the tool's name.
func (h helpTexts) unknownWords(t *testing.T, name string, args []string) (unknown []string) {
	command, exists := tool.Lookup(append(cli.ServerCommands(nil), cli.Commands()...), name)
	switch {
	case name == "help" || name == "completion":
		return nil
	case !exists:
		return []string{name}
	case len(args) == 0 || command.Name == "zookeeper-shell": // the shell would take --help for an address
		return nil
	}
	known := h.words(t, command.Name, "--help")
	if subcommand.MatchString(args[0]) {
		if !slices.Contains(known, args[0]) {
			return args[:1]
		}
		known = slices.Concat(known, h.words(t, command.Name, args[0], "--help"))
	}
	for _, arg := range args {
		option, _, _ := strings.Cut(arg, "=")
		if strings.HasPrefix(option, "--") && option != "--help" && !slices.Contains(known, option) {
			unknown = append(unknown, option)
		}
	}
	return unknown
}

func (h helpTexts) words(t *testing.T, name string, args ...string) []string {
	call := name + " " + strings.Join(args, " ")
	if h[call] == nil {
		help := kit.Tool(kit.Context(t), t, "", name, args...)
		h[call] = helpWord.FindAllString(help.Stdout+help.Stderr, -1)
	}
	return h[call]
}
