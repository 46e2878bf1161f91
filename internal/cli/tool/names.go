package tool

import (
	"slices"
	"strings"
)

// NameKind says what an argument names, so that completion can offer the existing names.
type NameKind int

// These are the kinds of names.
const (
	NoName NameKind = iota
	TopicName
	GroupName
	ProfileName
)

// TakesName is like TakesWords, and declares what the first positional argument names.
func (f *Flags) TakesName(kind NameKind) {
	f.takesWords = true
	f.wordKind = kind
}

// TakesTopic declares that the first positional argument is a topic.
func (f *Flags) TakesTopic() { f.TakesName(TopicName) }

// WordKind returns what the first positional argument names.
func (f *Flags) WordKind() NameKind { return f.wordKind }

// Subcommand is a word that selects what a tool does. All subcommands of a tool share its [Flags].
type Subcommand struct{ Name, Help string }

// Subcommand declares a subcommand, which the tool then finds in Rest.
func (f *Flags) Subcommand(name, help string) {
	f.takesWords = true
	f.subcommands = append(f.subcommands, Subcommand{name, help})
}

// Subcommands returns the subcommands, in the order in which they were declared.
func (f *Flags) Subcommands() []Subcommand { return f.subcommands }

// Words returns the names of the subcommands.
func (f *Flags) Words() (names []string) {
	for _, s := range f.subcommands {
		names = append(names, s.Name)
	}
	return names
}

// For declares that only these of the tool's subcommands use the options. This affects only
// completion and the manual.
func For(subcommands string, flags ...*Flag) {
	for _, g := range flags {
		g.subcommands = strings.Fields(subcommands)
	}
}

// IsFor reports whether a subcommand uses the option.
func (g *Flag) IsFor(subcommand string) bool {
	return g.subcommands == nil || slices.Contains(g.subcommands, subcommand)
}

// ParseUnfinished reads the beginning of a command line, and skips what is invalid. If the last
// argument is an option that lacks its value, it returns that option.
func (f *Flags) ParseUnfinished(args []string) *Flag {
	for len(args) > 0 {
		last := f.byName[strings.TrimLeft(args[0], "-")]
		if len(args) == 1 && strings.HasPrefix(args[0], "-") && last != nil && last.Arg != "" {
			return last
		}
		args, _ = f.parseNext(args[0], args[1:])
	}
	return nil
}
