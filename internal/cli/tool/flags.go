package tool

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Flags holds a tool's options. It parses them like joptsimple, which Kafka's tools use:
//   - An option is written as `--name value` or `--name=value`, with one dash or two.
//   - Names cannot be abbreviated, and `--` ends the options.
//   - An option with a value consumes the next word, even if that looks like an option. It may be
//     given only once, unless it is Repeatable.
type Flags struct {
	command  Command
	About    string   // what the tool does, for --help
	Examples []string // complete command lines, for --help
	// Arguments shows the positional arguments in the usage line, such as "[DIR...]". It is not
	// needed for subcommands, or with TakesName.
	Arguments string
	Rest      []string // arguments that are not options
	Given     []*Flag  // the options in command line order, including repetitions
	Defaults  Defaults // nil if the command line is the only source of options

	list        []*Flag
	subcommands []Subcommand
	byName      map[string]*Flag
	output      *Flag
	takesWords  bool
	wordKind    NameKind
	lastWins    bool
}

func newFlags(c Command) *Flags {
	f := &Flags{command: c, About: c.Summary, byName: map[string]*Flag{}}
	f.Switch("help", "Print usage information.")
	f.Switch("version", "Print the release of Apache Kafka that the tools match.")
	return f
}

// NewFlags returns a standalone option parser, for tests and for commands that do not use
// Command.Build.
func NewFlags(name, about string) *Flags {
	return newFlags(Command{Name: name, Summary: about})
}

// Flag is one option. Names[0] is the one that messages use.
type Flag struct {
	Names       []string
	Arg         string // the value's placeholder in --help, or "" for a switch
	Help        string
	optionalArg bool
	required    bool
	repeatable  bool
	kind        kind
	fallback    string
	choices     []string
	subcommands []string // nil if all subcommands use the option
	exclusions  *Flag    // for an option that selects topics or groups

	count  int
	values []string
}

type kind int

const (
	anyKind kind = iota
	intKind
	longKind
	floatKind
)

func (f *Flags) add(flag *Flag) *Flag {
	for _, name := range flag.Names {
		if f.byName[name] != nil {
			panic("cli: flag " + name + " is declared twice")
		}
		f.byName[name] = flag
	}
	f.list = append(f.list, flag)
	return flag
}

// Switch declares an option without a value.
func (f *Flags) Switch(name, help string) *Flag {
	return f.add(&Flag{Names: []string{name}, Help: help})
}

// String declares an option with a value. arg is the value's placeholder in --help.
func (f *Flags) String(name, arg, help string) *Flag {
	return f.add(&Flag{Names: []string{name}, Arg: arg, Help: help})
}

// OwnVersion redefines --version as an ordinary option with a value, such as the version of a
// schema.
func (f *Flags) OwnVersion(arg, help string) *Flag {
	flag := f.byName["version"]
	flag.Arg = arg
	flag.Help = help
	return flag
}

// Int declares an option whose value is a 32-bit number.
func (f *Flags) Int(name, arg, help string) *Flag {
	return f.add(&Flag{Names: []string{name}, Arg: arg, Help: help, kind: intKind})
}

// Long declares an option whose value is a 64-bit number.
func (f *Flags) Long(name, arg, help string) *Flag {
	return f.add(&Flag{Names: []string{name}, Arg: arg, Help: help, kind: longKind})
}

// Float declares an option whose value is a number.
func (f *Flags) Float(name, arg, help string) *Flag {
	return f.add(&Flag{Names: []string{name}, Arg: arg, Help: help, kind: floatKind})
}

// Alias declares another name for the same option, as when a release of Kafka renamed it.
func (f *Flags) Alias(flag *Flag, names ...string) *Flag {
	for _, name := range names {
		if f.byName[name] != nil {
			panic("cli: flag " + name + " is declared twice")
		}
		f.byName[name] = flag
	}
	flag.Names = append(flag.Names, names...)
	return flag
}

// Output declares the option --output text|json. All tools that list or describe resources have
// this option.
func (f *Flags) Output() *Flag {
	f.output = f.String("output", "text|json", "How to print the result: text as Kafka prints it, or json.").Default("text").
		OneOf("text", "json")
	return f.output
}

// JSON reports whether --output json was given.
func (f *Flags) JSON() bool { return f.output != nil && f.output.Value() == "json" }

// TakesWords declares that the tool uses the positional arguments in Rest. Otherwise positional
// arguments are ignored with a warning.
func (f *Flags) TakesWords() { f.takesWords = true }

// LastWins allows any option to be repeated, and uses its last value. Kafka's tools that are built
// on argparse4j behave this way.
func (f *Flags) LastWins() { f.lastWins = true }

// Default sets the value to use if the option is absent.
func (g *Flag) Default(v string) *Flag { g.fallback = v; return g }

// Required makes parsing fail without this option, unless --help or --version is given.
func (g *Flag) Required() *Flag { g.required = true; return g }

// IsRequired reports whether parsing fails without this option.
func (g *Flag) IsRequired() bool { return g.required }

// OptionalArg lets the option come with or without its value.
func (g *Flag) OptionalArg() *Flag { g.optionalArg = true; return g }

// Repeatable allows the option to be given several times. Values returns all of its values.
func (g *Flag) Repeatable() *Flag { g.repeatable = true; return g }

// OneOf restricts the option to the given values.
func (g *Flag) OneOf(choices ...string) *Flag { g.choices = choices; return g }

// Choices returns the allowed values, or nil if any value is allowed.
func (g *Flag) Choices() []string { return g.choices }

// Name returns the option's first name, without dashes.
func (g *Flag) Name() string { return g.Names[0] }

// Seen reports whether the option is on the command line.
func (g *Flag) Seen() bool { return g.count > 0 }

// Has reports whether the option has a value, given or by default.
func (g *Flag) Has() bool { return len(g.values) > 0 || g.fallback != "" }

// Values returns all values given, in order, or the default.
func (g *Flag) Values() []string {
	if len(g.values) == 0 && g.fallback != "" {
		return []string{g.fallback}
	}
	return g.values
}

// Value returns the last value given, or the default, or "".
func (g *Flag) Value() string {
	if len(g.values) > 0 {
		return g.values[len(g.values)-1]
	}
	return g.fallback
}

// Int returns Value as an int. Parse has already validated the number.
func (g *Flag) Int() int { n, _ := strconv.Atoi(g.Value()); return n }

// Int64 returns Value as an int64. Parse has already validated the number.
func (g *Flag) Int64() int64 { n, _ := strconv.ParseInt(g.Value(), 10, 64); return n }

// Float returns Value as a float64. Parse has already validated the number.
func (g *Flag) Float() float64 { n, _ := strconv.ParseFloat(g.Value(), 64); return n }

// All returns the options, in the order in which they were declared.
func (f *Flags) All() []*Flag { return f.list }

// Lookup finds an option by one of its names, without dashes; nil if there is none.
func (f *Flags) Lookup(name string) *Flag { return f.byName[name] }

// Parse reads the arguments. It may be called once.
func (f *Flags) Parse(args []string) error {
	if err := f.parse(args); err != nil {
		return err
	}
	return f.checkRequired()
}

func (f *Flags) parse(args []string) (err error) {
	for len(args) > 0 {
		args, err = f.parseNext(args[0], args[1:])
		if err != nil {
			return err
		}
	}
	switch {
	case f.byName["help"].Seen():
		return ErrHelp
	case f.byName["version"].Seen() && f.byName["version"].Arg == "":
		return ErrVersion
	}
	return f.checkRepeated()
}

// parseNext reads one word, and takes its value from args if it needs one. It returns the arguments
// that are left, also after an error.
func (f *Flags) parseNext(word string, args []string) ([]string, error) {
	if word == "--" {
		f.Rest = append(f.Rest, args...)
		return nil, nil
	}
	if err := checkDash(word); err != nil {
		return args, err
	}
	if len(word) < 2 || word[0] != '-' {
		f.Rest = append(f.Rest, word)
		return args, nil
	}
	name, value, hasValue := strings.Cut(strings.TrimPrefix(word[1:], "-"), "=")
	g := f.byName[name]
	if g == nil && name == "h" {
		g = f.byName["help"]
	}
	if g == nil {
		return args, Usagef("%s is not a recognized option%s", name, f.hint(name))
	}
	g.count++
	f.Given = append(f.Given, g)
	switch {
	case g.Arg == "" && hasValue:
		return args, Usagef("Option %s does not take a value, but %q was given", name, value)
	case hasValue:
	case g.Arg == "", g.optionalArg && (len(args) == 0 || strings.HasPrefix(args[0], "-")):
		return args, nil
	case len(args) == 0:
		return args, Usagef("Option %s requires an argument", g.Name())
	default:
		value, args = args[0], args[1:]
	}
	g.values = append(g.values, value)
	return args, g.check(value)
}

// checkRepeated rejects a single-valued option that is given twice, because the user probably
// expects both values to apply.
func (f *Flags) checkRepeated() error {
	for _, g := range f.list {
		if len(g.values) > 1 && !g.repeatable && !f.lastWins {
			return fmt.Errorf("Found multiple arguments for option %s, but you asked for only one. Give --%[1]s once.", g.Name())
		}
	}
	return nil
}

// warnings returns warnings about ignored arguments, and about values with typographic quotes.
func (f *Flags) warnings() []string {
	var found []string
	for _, g := range f.list {
		if len(g.values) > 1 && !g.repeatable {
			found = append(found, fmt.Sprintf("WARN --%s is given %d times. Only the last one counts.", g.Name(), len(g.values)))
		}
	}
	for _, g := range f.list {
		for _, value := range g.values {
			if strings.Trim(value, typedQuotes) != value {
				found = append(found, fmt.Sprintf("WARN The quotes are part of the value %s of --%s%s.",
					HideSecret(value), g.Name(), Lookalike(value)))
			}
		}
	}
	if f.takesWords || len(f.Rest) == 0 {
		return found
	}
	words := make([]string, len(f.Rest))
	for i, word := range f.Rest {
		words[i] = strconv.Quote(word)
		if f.hasSecret() && f.byName[word] == nil {
			// Do not print the argument, which may be part of an unquoted password that contains a
			// space.
			words[i] = hidden
		}
		if f.byName[word] != nil {
			words[i] += " (did you mean --" + word + "?)"
		}
	}
	return append(found, "WARN Ignored arguments: "+strings.Join(words, ", ")+
		". Put each value after its option, and quote a value that contains spaces.")
}

// hasSecret reports whether a password may be among the arguments.
func (f *Flags) hasSecret() bool {
	return slices.ContainsFunc(f.Rest, MayHaveSecret) || slices.ContainsFunc(f.list, func(g *Flag) bool {
		return slices.ContainsFunc(g.values, MayHaveSecret)
	})
}

func (f *Flags) checkRequired() error {
	var missing []string
	for _, g := range f.list {
		if g.required && !g.Seen() {
			missing = append(missing, g.Name())
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return Usagef("Missing required option(s) [%s]", strings.Join(missing, ", "))
}

func (g *Flag) check(value string) error {
	var err error
	switch g.kind {
	case intKind:
		_, err = strconv.ParseInt(value, 10, 32)
	case longKind:
		_, err = strconv.ParseInt(value, 10, 64)
	case floatKind:
		_, err = strconv.ParseFloat(value, 64)
	}
	if err != nil {
		return Usagef("Cannot parse argument '%s' of option %s%s", value, g.Name(), Lookalike(value))
	}
	if g.choices != nil && !slices.Contains(g.choices, value) {
		return Usagef("Option %s is %q, but must be one of: %s", g.Name(), value, strings.Join(g.choices, ", "))
	}
	return nil
}

// hint returns a suggestion to append to the error about an unknown option, or "".
func (f *Flags) hint(name string) string {
	if typed := Lookalike(name); typed != "" {
		return typed
	}
	// Kafka's tools accepted --zookeeper before 3.0, and old tutorials still use it.
	if name == "zookeeper" && f.byName["bootstrap-server"] != nil {
		return " (the tools ask the brokers: use --bootstrap-server, for example localhost:9092)"
	}
	if len(name) < 3 {
		return ""
	}
	for _, g := range f.list {
		for _, known := range g.Names {
			if strings.HasPrefix(known, name) || oneEdit(known, name) {
				return fmt.Sprintf(" (did you mean --%s?)", known)
			}
		}
	}
	return ""
}

// oneEdit reports whether a and b differ by one typo: a letter is inserted, deleted or replaced, or
// two adjacent letters are swapped.
func oneEdit(a, b string) bool {
	i := 0
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	a, b = a[i:], b[i:]
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a)+len(b) > 0 && (len(a) <= 1 && len(b) <= 1 || len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0])
}

// String formats the option as Kafka's messages do: [name] or [name, alias].
func (g *Flag) String() string { return "[" + strings.Join(g.Names, ", ") + "]" }

// Require returns Kafka's usage error if any of the options is missing.
func Require(flags ...*Flag) error {
	for _, g := range flags {
		if !g.Seen() {
			return Usagef("Missing required argument %q", g.String())
		}
	}
	return nil
}

// Exclude returns Kafka's usage error if the first option is combined with any of the others.
func Exclude(used *Flag, others ...*Flag) error {
	if !used.Seen() {
		return nil
	}
	for _, g := range others {
		if g.Seen() {
			return Usagef("Option %q can't be used with option %q", used.String(), g.String())
		}
	}
	return nil
}

// ExactlyOne reports whether exactly one of the options was given.
func ExactlyOne(flags ...*Flag) bool {
	n := 0
	for _, g := range flags {
		if g.Seen() {
			n++
		}
	}
	return n == 1
}
