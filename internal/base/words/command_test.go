package words

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"unicode"

	"gregor/test/kit"
)

func TestShellsReadTheArgumentsOfACommand(t *testing.T) {
	args := []string{
		"", "my cluster", "it's", "$HOME", "${HOME}", "`echo a`", `a\nb`, "{a,b}", "[::1]:9092", "User:CN=a b,O=c", "=ls", "größe",
		"-a\n1%s\\'", "a\tb\n\n", "\n", "\u202e",
	}
	for b := 1; b < 256; b++ {
		character := string([]byte{byte(b)})
		args = append(args, character, "a"+character+"1")
	}
	for _, shell := range []string{"sh", "bash", "zsh"} {
		t.Run(shell, func(t *testing.T) {
			kit.SkipOnWindows(t, "commands are printed for cmd.exe")
			kit.Needs(t, shell)
			cmd := exec.Command(shell, "-c", `printf '%s\0' `+commandOn("linux", args))
			cmd.Dir = t.TempDir()
			out, err := cmd.Output()
			got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
			if err != nil || !slices.Equal(got, args) {
				t.Errorf("got %q (%v), want %q", got, err, args)
			}
		})
	}
}

func TestACommandHasNoControlCharacters(t *testing.T) {
	if got := Command("a\nb\x1b[2J\r"); strings.ContainsFunc(got, unicode.IsControl) {
		t.Errorf("got %q", got)
	}
}

func TestOnlyWhatNeedsItIsQuoted(t *testing.T) {
	for _, c := range []struct{ arg, posix, windows string }{
		{"HOST:PORT", "HOST:PORT", "HOST:PORT"},
		{"retention.ms=-1", "retention.ms=-1", "retention.ms=-1"},
		{"@a/b,c", "@a/b,c", `"@a/b,c"`},
		{"", "''", `""`},
		{`C:\data`, `'C:\data'`, `C:\data`},
		{`C:\my data\`, `'C:\my data\'`, `"C:\my data\\"`},
		{`a\%OS%`, `'a\%OS%'`, `"a\\"^%"OS"^%""`},
		{`a"&b`, `'a"&b'`, `"a"\^""&b"`},
	} {
		for system, want := range map[string]string{"linux": c.posix, "windows": c.windows} {
			if got := commandOn(system, []string{c.arg}); got != want {
				t.Errorf("%q on %s: got %s, want %s", c.arg, system, got, want)
			}
		}
	}
}
