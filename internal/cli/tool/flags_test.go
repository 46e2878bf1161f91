package tool

import (
	"errors"
	"strings"
	"testing"
)

// sample is a tool with every kind of option.
func sample() (*Flags, map[string]*Flag) {
	f := NewFlags("sample", "A sample.")
	return f, map[string]*Flag{
		"list":   f.Switch("list", "List."),
		"topic":  f.Alias(f.String("topic", "topic", "The topic."), "subject"),
		"config": f.String("config", "name=value", "A setting.").Repeatable(),
		"count":  f.Int("count", "number", "How many.").Default("3"),
		"size":   f.Long("size", "bytes", "How big."),
		"codec":  f.String("codec", "codec", "Which.").OptionalArg(),
		"output": f.Output(),
	}
}

func TestParseReadsOptionsAsKafkaDoes(t *testing.T) {
	for _, test := range []struct {
		args string
		flag string
		want string
	}{
		{"--topic a", "topic", "a"},
		{"--topic=a=b", "topic", "a=b"},
		{"-topic a", "topic", "a"},
		{"--subject a", "topic", "a"},
		{"--config a=1 --config b=2", "config", "a=1,b=2"},
		{"--topic --list", "topic", "--list"}, // a value is the next word, whatever it is
		{"--list", "count", "3"},
		{"--count -1", "count", "-1"},
		{"--size 9223372036854775807", "size", "9223372036854775807"},
		{"--codec --list", "codec", ""},
		{"--codec zstd --list", "codec", "zstd"},
		{"--list -- --topic x", "topic", ""},
	} {
		f, flags := sample()
		if err := f.Parse(strings.Fields(test.args)); err != nil {
			t.Errorf("%s: %v", test.args, err)
			continue
		}
		if got := strings.Join(flags[test.flag].Values(), ","); got != test.want {
			t.Errorf("%s: %s is %q, want %q", test.args, test.flag, got, test.want)
		}
	}
}

func TestParseRefusesInvalidOptions(t *testing.T) {
	for args, want := range map[string]string{
		"--bogus":                 "bogus is not a recognized option",
		"--topics a":              "topics is not a recognized option (did you mean --topic?)",
		"--top a":                 "top is not a recognized option (did you mean --topic?)", // no abbreviations
		"--topic":                 "Option topic requires an argument",
		"--count x":               "Cannot parse argument 'x' of option count",
		"--count 2147483648":      "Cannot parse argument '2147483648' of option count",
		"--list=yes":              `Option list does not take a value, but "yes" was given`,
		"--output xml":            `Option output is "xml", but must be one of: text, json`,
		"--size 1.5 --count 1":    "Cannot parse argument '1.5' of option size",
		"--count 1 --nope --list": "nope is not a recognized option",
	} {
		f, _ := sample()
		err := f.Parse(strings.Fields(args))
		var usage *UsageError
		if !errors.As(err, &usage) || usage.Message != want {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}

// Repeating a single-valued option is an error. If the last value silently won, the user might
// believe that both values apply.
func TestRepeatedOptionIsRefusedUnlessLastWins(t *testing.T) {
	f, _ := sample()
	want := "Found multiple arguments for option topic, but you asked for only one. Give --topic once."
	if err := f.Parse(strings.Fields("--topic a --subject b")); err == nil || err.Error() != want {
		t.Errorf("%v, want %q", err, want)
	}
	f, flags := sample()
	f.LastWins() // as in the Kafka tools that use argparse4j
	if err := f.Parse(strings.Fields("--topic a --topic b")); err != nil || flags["topic"].Value() != "b" {
		t.Error(err, flags["topic"].Value())
	}
	if got := strings.Join(f.warnings(), "\n"); got != "WARN --topic is given 2 times. Only the last one counts." {
		t.Error(got)
	}
}

func TestUnusedArgumentsCauseAWarning(t *testing.T) {
	f, _ := sample()
	if err := f.Parse(strings.Fields("--topic a b list")); err != nil {
		t.Fatal(err)
	}
	want := `WARN Ignored arguments: "b", "list" (did you mean --list?). Put each value after its option, and quote a value that contains spaces.`
	if got := strings.Join(f.warnings(), "\n"); got != want {
		t.Error(got)
	}
	f.TakesWords()
	if got := f.warnings(); got != nil {
		t.Error(got)
	}
}

func TestTypographicQuotesCauseAWarning(t *testing.T) {
	f, _ := sample()
	if err := f.Parse([]string{"--topic", "\u201ca\u201d", "--config", "a=\u2019"}); err != nil {
		t.Fatal(err)
	}
	want := "WARN The quotes are part of the value \u201ca\u201d of --topic (\u201c is U+201C, a curly quote: type \" instead).\n" +
		"WARN The quotes are part of the value a=\u2019 of --config (\u2019 is U+2019, a curly quote: type ' instead)."
	if got := strings.Join(f.warnings(), "\n"); got != want {
		t.Error(got)
	}
}

// Word processors and chat apps replace dashes and quotes with Unicode lookalikes. If a user pastes
// such a command line, the error must name the character and say what to do.
func TestLookalikeCharactersAreExplained(t *testing.T) {
	for args, want := range map[string]string{
		"–topic a":              "–topic is not an option (– is U+2013, an en dash: type -- instead)",
		"—topic a":              "—topic is not an option (— is U+2014, an em dash: type -- instead)",
		"-–topic a":             "–topic is not a recognized option (– is U+2013, an en dash: type -- instead)",
		"--to\u200bpic a":       "to\u200bpic is not a recognized option (it contains U+200B, a zero-width space: remove it)",
		"--count \u22121":       "Cannot parse argument '\u22121' of option count (\u2212 is U+2212, a minus sign: type - instead)",
		"--count \u201c1\u201d": "Cannot parse argument '\u201c1\u201d' of option count (\u201c is U+201C, a curly quote: type \" instead)",
	} {
		f, _ := sample()
		if err := f.Parse(strings.Split(args, " ")); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %q", args, err, want)
		}
	}
}

func TestMissingRequiredOptionIsRefused(t *testing.T) {
	f := NewFlags("sample", "A sample.")
	f.String("a", "x", "A.").Required()
	if err := f.Parse(nil); err == nil || err.Error() != "Missing required option(s) [a]" {
		t.Error(err)
	}
}
