package pattern

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

// alternatives returns n random names joined by "|". Each name is formatted with the format string.
func alternatives(n, length int, format string) string {
	random := rand.New(rand.NewPCG(1, 2))
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf(format, randomText(random, "abcdefghijklmnopqrstuvwxyz", length))
	}
	return strings.Join(names, "|")
}

func randomText(random *rand.Rand, alphabet string, length int) string {
	letters := []rune(alphabet)
	text := make([]rune, length)
	for i := range text {
		text[i] = letters[random.IntN(len(letters))]
	}
	return string(text)
}

func TestUsualExpressionsAreAccepted(t *testing.T) {
	for _, text := range []string{
		`.*`, `.*\.team1\..*`, `[a-z0-9._-]{1,249}`, `(?i)orders-\d{1,4}(\.retry|\.dlq)?`, `[\pL\pN]+`, `(\w{1,50}\.){1,5}\w{1,50}`,
		`.*[\-\.]internal|.*\.replica|__.*`, `(source\.|backup\.)?heartbeats`, `dbserver1\.inventory\.(.*)`, `([^.]+)\.([^.]+)\.([^.]+)`,
		`tenant-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\..*`,
		"other|db.(?:" + alternatives(1500, 8, "a.%s.b") + ")",
		alternatives(4000, 7, "%s"),
		alternatives(1500, 8, "^db.%s.v1$"),
		alternatives(1500, 8, `(%s\..*)`),
		alternatives(2900, 8, "%s.*"),
		alternatives(150, 8, `%s\.[a-z0-9._-]{1,249}`),
		alternatives(1000, 8, `%s-[a-z]{1,20}`),
		alternatives(1000, 8, `\Q%s\E`),
		alternatives(800, 8, ".*%s.*"),
		alternatives(100, 8, `%s\.[a-z]{1,64}`),
		`(?i).*\.(` + alternatives(2500, 10, "%s") + `)(\.v\d+)?`,
	} {
		if _, err := Parse(text); err != nil {
			t.Errorf("%.60s is refused: %v", text, err)
		}
	}
}

func TestExpressionsAboveALimitAreRefused(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{strings.Repeat("(.*a?){900}", 2), "its cost is 7200, and the limit is 5000"},
		{strings.Repeat("(.*a?){900}", 24) + "x", "its cost"},
		{strings.Repeat(".*a?", 2000), "its cost"},
		{strings.Repeat("((a?){30}){30}", 3), "its cost"},
		{alternatives(700, 8, "(?i:k).*%s.*|k.*a?.*"), "its cost"},
		{".*" + strings.Repeat("[ab]{1000}", 6), "its cost"},
		{".*" + strings.Repeat("a", 6000), "its cost"},
		{strings.Repeat(`(\b){1000}`, 6), "its cost"},
		{strings.Repeat("a{1000}", 101), "counted repetitions add"},
		{strings.Repeat("a", MaxBytes+1), "its length"},
		{strings.Repeat("(?:a.", 65) + strings.Repeat(")", 65), "depth"},
		{strings.Repeat(`(?:\)[)][])][^])][[:alpha:])][!-\x41-[:alpha:])]\Q)\E`, 65) + strings.Repeat(")", 65), "depth"},
		{"[A-[:alpha:]" + strings.Repeat("(", 65) + strings.Repeat(")", 65), "depth"},
		{strings.Repeat(".", 257) + "a|b", "one alternative"},
		{"(a|" + strings.Repeat(`(?:\d[ab])`, 100) + ")", "one alternative"},
		{strings.Repeat(`\pL`, 101), "Unicode classes"},
		{"(?i)" + strings.Repeat(`[B-\x{1E942}]`, 9), "ignore case"},
		{"(?si:" + strings.Repeat("[B-\U0001E942]", 9) + ")", "ignore case"},
	} {
		_, err := Parse(c.text)
		if _, ok := errors.AsType[*LimitError](err); !ok || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.60s: got %v, want an error about %q", c.text, err, c.want)
		}
	}
}

func TestStoredExpressionsHaveNoLimit(t *testing.T) {
	e, err := ParseStored(strings.Repeat("(.*a?){900}", 2) + "x")
	if err != nil {
		t.Fatal(err)
	}
	if m := e.Compile().Matcher(); !m.Matches("box") || m.Matches("boxes") {
		t.Error("the expression must match box, and not boxes")
	}
}

func randomExpression(random *rand.Rand, depth int) string {
	if depth == 0 {
		leaves := []string{
			"a", "b", "ab", "aab", "aaaa", ".", "[ab]", "[^a]", `\.`, `\b`,
			`\B`, "^", "$", "(?m:^)", "(?m:$)", "(?i:A)", "(?s:.)", "é", "()",
		}
		return leaves[random.IntN(len(leaves))]
	}
	left := randomExpression(random, random.IntN(depth))
	switch random.IntN(4) {
	case 0:
		return "(" + left + "|" + randomExpression(random, depth-1) + ")"
	case 1:
		operators := []string{"*", "+", "?", "*?", "{0}", "{3}", "{0,3}", "{2,}", "{2,4}"}
		return "(" + randomExpression(random, depth-1) + ")" + operators[random.IntN(len(operators))]
	}
	return left + randomExpression(random, depth-1)
}

// compare checks that a pattern matches the same names as it does with package regexp. It also
// checks that the matcher's work per character is bounded by the pattern's estimated Cost.
func compare(t *testing.T, text string, names ...string) {
	e, err := Parse(text)
	if err != nil {
		return
	}
	reference := regexp.MustCompile(text)
	reference.Longest()
	m := e.Compile().Matcher()
	for _, name := range names {
		at := reference.FindStringIndex(name)
		want := at != nil && at[0] == 0 && at[1] == len(name)
		if got := m.Matches(name); got != want {
			t.Fatalf("%s matches %q: got %t, want %t", text, name, got, want)
		}
		s := m.start
		for _, r := range name {
			// Count the pattern positions that the matcher tracks at once. The limit is twice the
			// cost, because two adjacent subexpressions can be active together, plus one for the
			// end of the pattern.
			if places := len(m.expand(s, r)); places > 2*e.Cost()+1 {
				t.Fatalf("%s has the cost %d, but a match of %q is at %d places", text, e.Cost(), name, places)
			}
			s = m.follow(s, r)
		}
	}
}

func TestMatcherAgreesWithPackageRegexp(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 2000 {
		names := []string{"aaaaaaaaaaaa"}
		for range 15 {
			names = append(names, randomText(random, "aaaabb.A\né", random.IntN(6)))
		}
		compare(t, randomExpression(random, 5), names...)
	}
}

func FuzzMatcher(f *testing.F) {
	f.Add(`(?i).*\.(a|bc)+\b`, "x.BCa")
	f.Fuzz(func(t *testing.T, text, name string) { compare(t, text, name) })
}

func TestSimilarNamesTakeFewSteps(t *testing.T) {
	e, _ := Parse("(.*a?){900}x")
	m := e.Compile().Matcher()
	const names = 3000
	for i := range names {
		m.Matches(fmt.Sprintf("company.team%d.service.events.orders.v%d", i%500, i))
	}
	if m.Steps() > 200*names {
		t.Errorf("%d names took %d steps, want at most 200 each", names, m.Steps())
	}
}

// The pattern's automaton has exponentially many states, because it must remember which of the
// recent characters were "a". The matcher must still respect its limits on memory and steps.
func TestMatcherBoundsItsMemoryAndSteps(t *testing.T) {
	e, _ := Parse(".*a.{20}")
	m := e.Compile().Matcher()
	name := randomText(rand.New(rand.NewPCG(5, 6)), "ab", 30_000)
	if _, finished := m.MatchesWithin(name, 10_000); finished || m.Steps() > 11_000 {
		t.Errorf("with a limit of 10000 steps: finished is %t after %d steps", finished, m.Steps())
	}
	if got, want := m.Matches(name), name[len(name)-21] == 'a'; got != want {
		t.Errorf("got %t, want %t", got, want)
	}
	if len(m.states) > maxStateBytes/150 {
		t.Errorf("the matcher keeps %d states", len(m.states))
	}
}
