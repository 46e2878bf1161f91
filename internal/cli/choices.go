package cli

import (
	"context"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"gregor/internal/cli/client"
	"gregor/internal/cli/profile/store"
	"gregor/internal/cli/tool"

	"github.com/spf13/cobra"
)

// choicesFor returns what completion offers for the word that follows args.
func choicesFor(ctx context.Context, io tool.IO, c tool.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	switch {
	case c.Members != nil:
		var names []string
		for _, member := range c.Members() {
			name := strings.TrimPrefix(member.Name, c.Name+" ")
			if len(args) == 0 {
				names = append(names, name)
			} else if args[0] == name {
				return choicesFor(ctx, io, member, args[1:], word)
			}
		}
		return beginningWith(word, names), cobra.ShellCompDirectiveNoFileComp
	case c.Build != nil:
		return unfinishedLine{c.Flags(), io}.choices(ctx, args, word)
	case c.Words != nil:
		// Offer no options for an empty word, because the user may want to complete a file name.
		words := slices.DeleteFunc(c.Words(), func(w string) bool { return word == "" && strings.HasPrefix(w, "-") })
		return beginningWith(word, words), cobra.ShellCompDirectiveDefault
	}
	return nil, cobra.ShellCompDirectiveDefault
}

func beginningWith(prefix string, words []string) []string {
	return slices.DeleteFunc(slices.Clone(words), func(w string) bool { return !strings.HasPrefix(w, prefix) })
}

// unfinishedLine is the command line of a tool with declared options, up to the cursor.
type unfinishedLine struct {
	*tool.Flags
	io tool.IO
}

func (l unfinishedLine) choices(ctx context.Context, args []string, word string) ([]string, cobra.ShellCompDirective) {
	if option, value, isJoined := strings.Cut(word, "="); isJoined && strings.HasPrefix(word, "-") {
		args = append(slices.Clone(args), option)
		word = value
	}
	isOption := strings.HasPrefix(word, "-")
	option := l.ParseUnfinished(args)
	switch {
	case option != nil && l.kindOf(option) != tool.NoName:
		earlier := ""
		if strings.HasSuffix(option.Arg, ",...") {
			earlier = word[:strings.LastIndex(word, ",")+1]
		}
		return l.names(ctx, l.kindOf(option), earlier, word[len(earlier):]), cobra.ShellCompDirectiveNoFileComp
	case option != nil && !isOption:
		return beginningWith(word, option.Choices()), cobra.ShellCompDirectiveDefault
	case l.WordKind() != tool.NoName && len(l.Rest) == 0 && !isOption:
		return l.names(ctx, l.WordKind(), "", word), cobra.ShellCompDirectiveNoFileComp
	}
	return beginningWith(word, l.subcommandsAndOptions()), cobra.ShellCompDirectiveNoFileComp
}

func (l unfinishedLine) subcommandsAndOptions() []string {
	found := l.Words()
	subcommand := ""
	if len(l.Rest) > 0 {
		found = nil
		subcommand = l.Rest[0]
	}
	for _, option := range l.All() {
		if option.IsFor(subcommand) {
			for _, name := range option.Names {
				found = append(found, cobra.CompletionWithDesc("--"+name, option.Help))
			}
		}
	}
	return found
}

// kindOf returns what the value of an option names. An option means the same in all tools.
func (l unfinishedLine) kindOf(option *tool.Flag) tool.NameKind {
	name := option.Name()
	if entity := l.Lookup("entity-type"); name == "entity-name" && entity != nil {
		name = strings.TrimSuffix(entity.Value(), "s")
	}
	switch {
	case name == "topic", strings.HasSuffix(name, "-topic"), option.Arg == "topic,...":
		return tool.TopicName
	case name == "group", name == "group-id", name == "application-id":
		return tool.GroupName
	case name == "profile":
		return tool.ProfileName
	}
	return tool.NoName
}

// names returns the names that begin with prefix, each after the earlier part of its list.
func (l unfinishedLine) names(ctx context.Context, kind tool.NameKind, earlier, prefix string) (found []string) {
	for _, name := range beginningWith(prefix, l.allNames(ctx, kind)) {
		isInternal := kind == tool.TopicName && strings.HasPrefix(name, "__")
		if canOffer(name) && (prefix != "" || !isInternal) {
			found = append(found, earlier+name)
		}
	}
	return found
}

func (l unfinishedLine) allNames(ctx context.Context, kind tool.NameKind) []string {
	if kind == tool.ProfileName {
		if file, err := store.Read(store.Path(l.io.Getenv)); err == nil {
			return file.Names()
		}
	} else if connection, ok := l.Defaults.(*client.Connection); ok {
		return connection.Names(ctx, l.io.Env, kind)
	}
	return nil
}

// canOffer reports whether a name reaches the shell unchanged, and as a choice. Anybody can give a
// group any name, but tabs, line ends and two prefixes have a meaning to the completion scripts.
func canOffer(name string) bool {
	isPrintable := utf8.ValidString(name) && !strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
	isInstruction := strings.HasPrefix(name, ":") || strings.HasPrefix(name, "_activeHelp_")
	return isPrintable && !isInstruction && name != "" && name == strings.TrimSpace(name)
}
