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

// For declares that only these of the tool's [Flags.Words] use the options. This affects only
// completion.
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
