package tool

import "gregor/internal/base/selection"

// SelectionHelp ends the help of each option that selects topics or groups.
const SelectionHelp = " Give names or regular expressions for whole names, separated by commas."

// Topics declares the options --topics and --exclude, and returns the first.
func (f *Flags) Topics(help string) *Flag {
	topics := f.Alias(f.String("topics", "topic,...", help+SelectionHelp), "topic").Repeatable()
	topics.exclusions = f.Exclusions()
	return topics
}

// Exclusions declares the option --exclude.
func (f *Flags) Exclusions() *Flag {
	return f.String("exclude", "topic,...", "Leave these topics out."+SelectionHelp).Repeatable()
}

// Groups declares the options --groups and --exclude-groups, and returns the first.
func (f *Flags) Groups(help string) *Flag {
	groups := f.String("groups", "group,...", help+SelectionHelp).Repeatable()
	groups.exclusions = f.String("exclude-groups", "group,...", "Leave these groups out."+SelectionHelp).Repeatable()
	return groups
}

// Selection reads an option of [Flags.Topics] or [Flags.Groups], together with its exclusions.
// Without either, the result has all names, and its text is empty.
func (g *Flag) Selection() (selection.Selection, error) {
	s, err := selection.FromOptions(g.Values(), g.exclusions.Values())
	if err != nil {
		return s, Usagef("The selection of %s cannot be used, so nothing was done: %v", g.Name(), err)
	}
	return s, nil
}
