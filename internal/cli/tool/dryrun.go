package tool

import (
	"fmt"
	"slices"
	"strings"
)

// dryRunOption is the name of the option that promises to change nothing. A tool that declares it gets IO.DryRun.
const dryRunOption = "dry-run"

// isDryRun reports whether the tool has the option, and it was given.
func (f *Flags) isDryRun() bool {
	option := f.byName[dryRunOption]
	return option != nil && option.Seen()
}

// checkDryRun refuses a command line on which the user has asked for a dry run, but the word was read as something else: as the
// value of an option whose own value is missing, or as an argument that the tool ignores. The tool would run for real.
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
	return Usagef("%s is in the place of a value, so nothing was done. Give the option before it its value, and put --%s before any --", args[i], dryRunOption)
}

// refusesDryRun is for a command that reads its arguments by itself. None of them has a dry run. It tells the user why it refuses.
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

// asksForDryRun reports whether a word is --dry-run in any spelling, such as -dry, --dryRun or --dry_run=true.
func asksForDryRun(word string) bool {
	if !strings.HasPrefix(word, "-") {
		return false
	}
	name, _, _ := strings.Cut(word, "=")
	letters := strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name))
	return letters == "dry" || letters == "dryr" || letters == "dryru" || letters == "dryrun"
}
