package tool

import (
	"fmt"
	"io"
	"strings"
)

// PrintHelp prints what the tool does, every option, and examples.
func (f *Flags) PrintHelp(w io.Writer) {
	fmt.Fprintf(w, "%s\n\n", Advice(f.About))
	f.printOptions(w)
	if len(f.Examples) > 0 {
		fmt.Fprint(w, "\nExamples\n")
		for _, e := range f.Examples {
			fmt.Fprintf(w, "  %s\n", Advice(e))
		}
	}
}

// PrintUsage prints the list of options that follows a usage error.
func (f *Flags) PrintUsage(w io.Writer) {
	fmt.Fprintln(w)
	f.printOptions(w)
}

const helpColumn, helpWidth = 40, 110

func (f *Flags) printOptions(w io.Writer) {
	name := "gregor " + f.command.Name
	if f.command.Script != "" {
		name = Advice(f.command.ScriptFile())
	}
	fmt.Fprintf(w, "Usage: %s %s\n", name, f.Syntax())
	for _, s := range f.subcommands {
		printEntry(w, s.Name, s.Help)
	}
	for _, g := range f.list {
		help := f.Meaning(g)
		if g.required && !strings.HasPrefix(help, "REQUIRED") {
			help = "REQUIRED: " + help
		}
		if g.fallback != "" {
			help += fmt.Sprintf(" (default: %s)", g.fallback)
		}
		printEntry(w, g.Syntax(), help)
	}
}

// printEntry prints an option or a subcommand, with its help in a second column.
func printEntry(w io.Writer, head, help string) {
	head = "  " + head
	if len(head) >= helpColumn {
		fmt.Fprintln(w, head)
		head = ""
	}
	for _, line := range wrap(Advice(help), helpWidth-helpColumn) {
		fmt.Fprintf(w, "%-*s%s\n", helpColumn, head, line)
		head = ""
	}
}

// Syntax returns what follows the tool's name in its usage line, such as "TOPIC [options]".
func (f *Flags) Syntax() string {
	switch {
	case f.Arguments != "":
		return "[options] " + f.Arguments
	case f.subcommands != nil:
		return "{" + strings.Join(f.Words(), " | ") + "} [options]"
	}
	return map[NameKind]string{TopicName: "TOPIC ", GroupName: "GROUP ", ProfileName: "NAME "}[f.wordKind] + "[options]"
}

// Syntax returns the option's names and its argument, such as "--topic <topic>".
func (g *Flag) Syntax() string {
	names := "--" + strings.Join(g.Names, ", --")
	switch {
	case g.Arg == "":
		return names
	case g.optionalArg:
		return names + " [" + g.Arg + "]"
	}
	return names + " <" + g.Arg + ">"
}

// Meaning returns an option's help, and adds its choices and that it may be repeated, unless the
// help says so itself.
func (f *Flags) Meaning(g *Flag) string {
	help := g.Help
	if f.command.Script == "" && len(g.choices) > 0 && g.Arg != strings.Join(g.choices, "|") {
		help += " One of: " + strings.Join(g.choices, ", ") + "."
	}
	if g.repeatable && !strings.Contains(help, "repeated") && !strings.Contains(help, "several times") {
		help += " May be repeated."
	}
	return help
}

func wrap(text string, width int) []string {
	var lines []string
	for _, paragraph := range strings.Split(text, "\n") {
		line := ""
		for _, word := range strings.Fields(paragraph) {
			if line != "" && len(line)+1+len(word) > width {
				lines = append(lines, line)
				line = ""
			}
			if line != "" {
				line += " "
			}
			line += word
		}
		lines = append(lines, line)
	}
	return lines
}

// OptionsIn returns a function that lists the option names in a usage text. It takes the first word
// of each indented line that begins with a dash.
func OptionsIn(usage string) func() []string {
	return func() (options []string) {
		for line := range strings.Lines(usage) {
			if words := strings.Fields(line); len(words) > 1 && strings.HasPrefix(line, "  -") {
				name, _, _ := strings.Cut(strings.TrimSuffix(words[0], ","), "=")
				options = append(options, name)
			}
		}
		return options
	}
}
