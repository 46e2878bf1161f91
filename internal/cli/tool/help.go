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
	argument := map[NameKind]string{TopicName: " TOPIC", GroupName: " GROUP", ProfileName: " NAME"}[f.wordKind]
	fmt.Fprintf(w, "Usage: %s%s [options]\n", f.toolName(), argument)
	for _, g := range f.list {
		var head strings.Builder
		head.WriteString("  --" + strings.Join(g.Names, ", --"))
		switch {
		case g.Arg != "" && g.optionalArg:
			fmt.Fprintf(&head, " [%s]", g.Arg)
		case g.Arg != "":
			fmt.Fprintf(&head, " <%s>", g.Arg)
		}
		help := g.Help
		if g.required && !strings.HasPrefix(help, "REQUIRED") {
			help = "REQUIRED: " + help
		}
		if f.command.Script == "" && len(g.choices) > 0 && g.Arg != strings.Join(g.choices, "|") {
			help += " One of: " + strings.Join(g.choices, ", ") + "."
		}
		if g.fallback != "" {
			help += fmt.Sprintf(" (default: %s)", g.fallback)
		}
		lines := wrap(Advice(help), helpWidth-helpColumn)
		if head.Len() >= helpColumn {
			fmt.Fprintln(w, head.String())
			head.Reset()
		}
		for _, line := range lines {
			fmt.Fprintf(w, "%-*s%s\n", helpColumn, head.String(), line)
			head.Reset()
		}
	}
}

func (f *Flags) toolName() string {
	if f.command.Script != "" {
		return Advice(f.command.ScriptFile())
	}
	return "gregor " + f.command.Name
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
