package cli

import (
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
		switch args[0] {
		case "bash":
			if err := root.GenBashCompletionV2(out, true); err != nil {
				return err
			}
			return scriptCompletion(out, bashScripts, commands)
		case "zsh":
			if err := root.GenZshCompletion(out); err != nil {
				return err
			}
			return scriptCompletion(out, zshScripts, commands)
		case "fish":
			if err := root.GenFishCompletion(out, true); err != nil {
				return err
			}
			return scriptCompletion(out, fishScripts, commands)
		case "powershell":
			return root.GenPowerShellCompletionWithDesc(out)
		}
		return fmt.Errorf("no completion for %q: choose bash, zsh, fish or powershell", args[0])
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

// The completion scripts run `gregor __complete NAME WORDS...`. That command prints one line for
// each choice, with a tab between value and description, and then a line with cobra's directive.
// The scripts look for gregor next to the command being completed, then in PATH.

const bashScripts = `
_gregor_script() {
	local name=${COMP_WORDS[0]##*/} tool=${COMP_WORDS[0]%/*}/gregor line
	[[ ${COMP_WORDS[0]} == */* && -x $tool ]] || tool=gregor
	COMPREPLY=()
	while IFS= read -r line; do
		[[ $line == :* ]] && continue
		COMPREPLY+=("${line%%$'\t'*}")
	done < <("$tool" __complete "$name" "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _gregor_script SCRIPTS
`

const zshScripts = `
_gregor_script() {
	local name=${words[1]:t} tool=${words[1]:h}/gregor line
	local -a choices
	[[ ${words[1]} == */* && -x $tool ]] || tool=gregor
	while IFS= read -r line; do
		[[ $line == :* ]] && continue
		choices+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
	done < <("$tool" __complete "$name" "${(@)words[2,CURRENT]}" 2>/dev/null)
	_describe 'options' choices || _files
}
compdef _gregor_script SCRIPTS
`

const fishScripts = `
function __gregor_script
	set -l words (commandline -opc) (commandline -ct)
	set -l tool (path dirname $words[1])/gregor
	string match -q '*/*' -- $words[1]; and test -x $tool; or set tool gregor
	$tool __complete (path basename $words[1]) $words[2..-1] 2>/dev/null | string match -v ':*'
end
for name in SCRIPTS
	complete -c $name -a '(__gregor_script)'
end
`
