package cli

import (
	"embed"
	"fmt"
	"io"
	"slices"
	"strings"

	"gregor/internal/cli/tool"

	"github.com/spf13/cobra"
)

// newCompletion returns `gregor completion SHELL`, which prints a shell's completion script. The
// script covers both gregor and Kafka's script names, such as kafka-topics.sh.
func newCompletion(root *cobra.Command, commands []tool.Command) *cobra.Command {
	c := &cobra.Command{
		Use:   "completion {bash|zsh|fish|powershell}",
		Short: "Print a shell's completion script.",
		Long: "Prints a shell's completion script, for gregor and for the names of Kafka's scripts.\n\n" +
			"  bash:  source <(gregor completion bash)\n" +
			"  zsh:   source <(gregor completion zsh)\n" +
			"  fish:  gregor completion fish | source\n\n" +
			"Put the line into your shell's startup file to have it in every session.",
		Args:                  cobra.ExactArgs(1),
		ValidArgs:             []string{"bash", "zsh", "fish", "powershell"},
		DisableFlagsInUseLine: true,
	}
	c.RunE = func(_ *cobra.Command, args []string) error {
		out := root.OutOrStdout()
		if args[0] == "powershell" {
			return root.GenPowerShellCompletionWithDesc(out)
		}
		script, err := shells.ReadFile("shells/" + args[0])
		if err != nil {
			return fmt.Errorf("no completion for %q: choose bash, zsh, fish or powershell", args[0])
		}
		return scriptCompletion(out, string(script), commands)
	}
	return c
}

func scriptCompletion(w io.Writer, template string, commands []tool.Command) error {
	var names []string
	for _, c := range commands {
		if c.Script != "" {
			names = append(names, c.ScriptFile(), c.Script)
		}
	}
	_, err := io.WriteString(w, strings.ReplaceAll(template, "SCRIPTS", strings.Join(slices.Compact(names), " ")))
	return err
}

// shells has the completion scripts, which run `gregor __complete WORDS...`. That command prints
// one line for each choice, with a tab between value and description, and then a line with cobra's
// directive. The scripts look for gregor next to the command being completed, then in PATH.
//
// Cobra's own scripts do not know Kafka's script names, and let the shell evaluate words. A group's
// name comes from the cluster, and must stay text.
//
//go:embed shells
var shells embed.FS
