package tool

import (
	"fmt"
	"slices"
	"strings"
)

// dryRunOption is the name of the option --dry-run. If a tool declares this option and the user
// gives it, IO.DryRun is set.
const dryRunOption = "dry-run"

// isDryRun reports whether the tool declares --dry-run, and the user gave it.
func (f *Flags) isDryRun() bool {
	option := f.byName[dryRunOption]
	return option != nil && option.Seen()
}

// checkDryRun rejects a command line that contains --dry-run if the parser did not treat it as that
// option. The word may have been consumed as the value of the preceding option, or ignored as a
// stray argument. The tool would otherwise make real changes.
func (f *Flags) checkDryRun(args []string) error {
	if f.isDryRun() {
		return nil
	}
	i := slices.IndexFunc(args, asksForDryRun)
	switch {
	case i < 0 && !f.takesWords && slices.Contains(f.Rest, dryRunOption):
		return Usagef("%s is not an option without its dashes, so nothing was done", dryRunOption)
	case i < 0:
		return nil
	case f.byName[dryRunOption] == nil:
		return &UsageError{Message: noDryRun(args[i])}
	}
	return Usagef("%s is in the place of a value, so nothing was done. Give the option before it its value, and put --%s before any --",
		args[i], dryRunOption)
}

// refusesDryRun prints an error and returns true if args request a dry run. It guards the commands
// that parse their own arguments, none of which supports dry runs.
func refusesDryRun(args []string, io IO) bool {
	i := slices.IndexFunc(args, asksForDryRun)
	if i < 0 {
		return false
	}
	fmt.Fprintln(io.Err, noDryRun(args[i]))
	return true
}

func noDryRun(word string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	return name + " is not a recognized option. This tool has no dry run, so nothing was done."
}

// asksForDryRun reports whether a command-line argument looks like --dry-run, even if misspelled as
// -dry, --dryRun or --dry_run=true.
func asksForDryRun(word string) bool {
	if !strings.HasPrefix(word, "-") {
		return false
	}
	name, _, _ := strings.Cut(word, "=")
	letters := strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name))
	return letters == "dry" || letters == "dryr" || letters == "dryru" || letters == "dryrun"
}
