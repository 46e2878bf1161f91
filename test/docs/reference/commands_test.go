package reference

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli"
	"gregor/internal/cli/tool"
	"gregor/internal/config/jvm"
	"gregor/test/kit/generated"
)

const commandsPage = "docs/reference/commands.md"

func commands() []tool.Command { return append(cli.ServerCommands(nil), cli.Commands()...) }

// helpOf returns what `gregor NAME --help` prints.
func helpOf(t *testing.T, name string) string {
	t.Helper()
	var out strings.Builder
	code := cli.Execute(t.Context(), strings.Fields("gregor "+name+" --help"), tool.IO{Out: &out, Err: &out}, commands())
	if code != 0 {
		t.Fatalf("gregor %s --help ends with %d:\n%s", name, code, &out)
	}
	return out.String()
}

var (
	helpGroup = regexp.MustCompile(`(?m)^(\S.*):\n((?:  [a-z][\w-]* +[A-Z].*\n)+)`)
	helpLine  = regexp.MustCompile(`(?m)^  (\S+) +(.*)`)
)

func TestCommandsPageIsCurrent(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the help names .bat files")
	}
	// The help names Kafka's scripts only if they are installed.
	bin, err := filepath.Abs(root + "bin")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin)
	w := &commandWriter{t: t, common: commonOptions()}
	w.WriteString("## Common options\n\nEach command says which of these options it takes. All commands take `--help`.\n\n")
	w.table(w.common, slices.DeleteFunc(slices.Clone(w.common.All()), func(g *tool.Flag) bool { return !w.isCommon(w.common, g) }))
	contents := "## All commands\n\n"
	for _, group := range helpGroup.FindAllStringSubmatch(helpOf(t, ""), -1) {
		contents += fmt.Sprintf("| %s | |\n|---|---|\n", group[1])
		fmt.Fprintf(w, "## %s\n\n", group[1])
		for _, line := range helpLine.FindAllStringSubmatch(group[2], -1) {
			// completion and help are cobra's own commands, so the table lacks them.
			c, _ := tool.Lookup(commands(), line[1])
			c.Name = line[1]
			c.Summary = line[2]
			contents += fmt.Sprintf("| %s | %s |\n", link(c.Name), generated.Cell(c.Summary))
			w.command("###", c)
		}
		contents += "\n"
	}
	for _, c := range commands() {
		if !strings.Contains(w.String(), "\n### gregor "+c.Name+"\n") {
			t.Errorf("the page has no heading for %s", c.Name)
		}
	}
	keep(t, commandsPage, contents+w.String())
}

// commonOptions returns the options of a tool that has no others than those which most tools share.
func commonOptions() *tool.Flags {
	c, _ := tool.Lookup(commands(), "broker-api-versions")
	return c.Flags()
}

func link(name string) string {
	return fmt.Sprintf("[%s](#gregor-%s)", name, generated.Anchor(name))
}

func sentence(summary string) string { return strings.TrimSuffix(summary, ".") + "." }

// commandWriter collects the sections about the commands.
type commandWriter struct {
	strings.Builder
	t      *testing.T
	common *tool.Flags
}

func (w *commandWriter) command(level string, c tool.Command) {
	fmt.Fprintf(w, "%s gregor %s\n\n", level, c.Name)
	if c.Script != "" {
		fmt.Fprintf(w, "Script: `%s`\n\n", c.ScriptFile())
	}
	switch {
	case c.Build != nil:
		w.declared(c)
		return
	case c.Members == nil || c.Script != "":
		// The command parses its own arguments, and its help is the only description of them.
		w.WriteString(generated.Paragraph(sentence(c.Summary)))
		w.block(helpOf(w.t, c.Name))
	default:
		w.WriteString(generated.Paragraph(sentence(c.Summary)))
		for _, member := range c.Members() {
			fmt.Fprintf(w, "- %s: %s\n", link(member.Name), generated.Cell(sentence(member.Summary)))
		}
		w.WriteString("\n")
	}
	if c.Members != nil {
		for _, member := range c.Members() {
			w.command(level+"#", member)
		}
	}
}

// declared describes a command that declares its options.
func (w *commandWriter) declared(c tool.Command) {
	f := c.Flags()
	w.about(f.About)
	w.block("gregor " + c.Name + " " + f.Syntax())
	var own []*tool.Flag
	var shared []string
	for _, g := range f.All() {
		if !w.isCommon(f, g) {
			own = append(own, g)
		} else if g.Name() != "help" {
			shared = append(shared, "--"+g.Name())
		}
	}
	w.table(f, own)
	if shared != nil {
		w.WriteString("[Common options](#common-options): " + codeList(shared) + ".\n\n")
	}
	w.WriteString("Examples:\n\n")
	w.block(strings.Join(f.Examples, "\n"))
	for _, s := range f.Subcommands() {
		fmt.Fprintf(w, "#### gregor %s %s\n\n%s", c.Name, s.Name, generated.Paragraph(s.Help))
		var options []string
		for _, g := range own {
			if g.IsFor(s.Name) && !g.IsFor("") {
				options = append(options, "--"+g.Name())
			}
		}
		if options != nil {
			text := "Its own options in the [table](#gregor-" + c.Name + "): " + codeList(options) + "."
			w.WriteString(generated.Fill(strings.Fields(text)))
		}
	}
}

func (w *commandWriter) isCommon(f *tool.Flags, g *tool.Flag) bool {
	common := w.common.Lookup(g.Name())
	return common != nil && common.Syntax() == g.Syntax() && w.common.Meaning(common) == f.Meaning(g) && common.Value() == g.Value()
}

// about writes the description of a command. A line that ends within a sentence was only wrapped,
// and any other line ends a paragraph.
func (w *commandWriter) about(text string) {
	paragraph := ""
	for line := range strings.SplitSeq(sentence(text), "\n") {
		paragraph += " " + line
		if strings.HasSuffix(line, ".") || strings.HasSuffix(line, ":") {
			w.WriteString(generated.Paragraph(paragraph))
			paragraph = ""
		}
	}
}

func (w *commandWriter) block(text string) {
	w.WriteString("```text\n")
	for line := range strings.Lines(strings.TrimSpace(text)) {
		w.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	w.WriteString("```\n\n")
}

func (w *commandWriter) table(f *tool.Flags, options []*tool.Flag) {
	if len(options) == 0 {
		return
	}
	w.WriteString("| option | default | meaning |\n|---|---|---|\n")
	for _, g := range options {
		fallback := ""
		if g.Value() != "" {
			fallback = "`" + g.Value() + "`"
		} else if g.IsRequired() && f != w.common {
			fallback = "required"
		}
		var lines []string
		for line := range strings.Lines(f.Meaning(g)) {
			lines = append(lines, generated.Cell(line))
		}
		fmt.Fprintf(w, "| `%s` | %s | %s |\n", strings.ReplaceAll(g.Syntax(), "|", `\|`), fallback, strings.Join(lines, "<br>"))
	}
	w.WriteString("\n")
}

func TestEachCommandAndOptionHasHelp(t *testing.T) {
	all := commands()
	for _, c := range commands() {
		if c.Members != nil {
			all = append(all, c.Members()...)
		}
	}
	for _, c := range all {
		if c.Summary == "" {
			t.Errorf("%s has no summary", c.Name)
		}
		if c.Build != nil {
			checkDeclaredHelp(t, c.Name, c.Flags())
		} else if c.Words != nil && c.Name != "run-class" { // its words are names of classes
			checkWrittenHelp(t, c)
		}
	}
}

func checkDeclaredHelp(t *testing.T, name string, f *tool.Flags) {
	if len(f.Examples) == 0 {
		t.Errorf("%s has no examples", name)
	}
	for _, g := range f.All() {
		if !strings.Contains(g.Help, " ") {
			t.Errorf("%s --%s has the help %q, want an explanation", name, g.Name(), g.Help)
		}
	}
	for _, s := range f.Subcommands() {
		if !isSentence(s.Help) {
			t.Errorf("%s %s has the help %q, want a sentence", name, s.Name, s.Help)
		}
	}
}

// checkWrittenHelp checks a command that parses its own arguments. Each word that completion offers
// must begin a line of the help, and an explanation must follow in a second column or below it.
func checkWrittenHelp(t *testing.T, c tool.Command) {
	help := helpOf(t, c.Name)
	for _, word := range c.Words() {
		explained := regexp.MustCompile(`(?m)^  ` + regexp.QuoteMeta(word) + `\b.*(  |\n {6,})\S`)
		if word != "--help" && !explained.MatchString(help) {
			t.Errorf("the help of %s does not explain %s", c.Name, word)
		}
	}
}

// The table of environment variables is written by hand. It must have each variable that the code
// reads by name, and each that has gregor's prefix.
func TestEachEnvironmentVariableIsOnThePage(t *testing.T) {
	notForUsers := []string{
		"GREGOR_END_WITH_INPUT", "GREGOR_READY_FD", "GREGOR_DAEMON_FILE", // set by the program for its own children
		"GREGOR_CGROUP_ROOT", // for tests
		"AWS_MSK_IAM",        // the name of a login
		"USER", "HOME", "USERPROFILE",
	}
	names := slices.Concat(jvm.Variables(jvm.Broker), jvm.Variables(jvm.ZooKeeperServer), jvm.Variables(jvm.ZooKeeperShell))
	reads := regexp.MustCompile(`(?:[gG]etenv|LookupEnv)\("([A-Z_0-9]+)"|"((?:GREGOR|AWS)_[A-Z_0-9]+)"`)
	for _, dir := range []string{"cmd", "internal"} {
		err := filepath.WalkDir(root+dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Name() == "container" { // the variables of container images have their own page
				return fs.SkipDir
			}
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, m := range reads.FindAllStringSubmatch(string(source), -1) {
				names = append(names, m[1]+m[2])
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile(root + commandsPage)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if !slices.Contains(notForUsers, name) && !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("%s does not explain the environment variable %s", commandsPage, name)
		}
	}
}
