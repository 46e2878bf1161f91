package jsonschema

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/javaregex"
	"gregor/internal/registry/schema"
)

// stringFormat is a value of the keyword "format" that is checked in some drafts.
type stringFormat struct {
	name         string
	since, until draft
	example      string
	accepts      func(text string) bool
}

// stringFormats has the formats that Confluent's serializer checks, with its rules where they
// differ from the RFCs. Other formats, and all formats since draft 2019-09, are annotations.
var stringFormats = []stringFormat{
	{"date-time", draft4, draft7, "2024-01-31T14:30:00Z", isDateTime},
	{"date", draft7, draft7, "2024-01-31", isDate},
	{"time", draft7, draft7, "14:30:00Z", isTime},
	{"email", draft4, draft7, "ann@example.com", isEmail},
	{"hostname", draft4, draft7, "example.com", isHostname},
	{"ipv4", draft4, draft7, "192.0.2.1", isIPv4},
	{"ipv6", draft4, draft7, "2001:db8::1", isIPv6},
	{"uri", draft4, draft4, "https://example.com/a", isURIReference},
	{"uri", draft6, draft6, "https://example.com/a", isURIOrNetworkPath},
	{"uri", draft7, draft7, "https://example.com/a", isURI},
	{"uri-reference", draft6, draft7, "../a", isURIReference},
	{"uri-template", draft6, draft7, "/orders/{id}", isURITemplate},
	{"json-pointer", draft6, draft7, "/items/0", wholly(`(/([^~]|~[01])*)?`)},
	{"relative-json-pointer", draft7, draft7, "1/items", wholly(`(0|[1-9]\d*)(/[^#]*)?#?`)},
	{"regex", draft7, draft7, "^a+$", isRegex},
}

// format returns the format with the given name, or nil if draft d does not check it.
func (d draft) format(name string) *stringFormat {
	for i, f := range stringFormats {
		if f.name == name && f.since <= d && d <= f.until {
			return &stringFormats[i]
		}
	}
	return nil
}

// matches reports whether text has the format. If the check is too costly, it exhausts the budget.
func (f *stringFormat) matches(text string, budget *schema.Budget) bool {
	if f.name != "regex" {
		return budget.Spend(2+len(text)/2) && f.accepts(text)
	}
	if len(text) > maxPatternBytes {
		return exhaust(budget)
	}
	return budget.Spend(readingSteps(text)) && f.accepts(text)
}

// wholly returns a test of whether an expression matches a whole text. The expression is compiled
// on first use, so that the program starts quickly.
func wholly(expression string) func(string) bool {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:` + expression + `)$`) })
	return func(text string) bool { return compiled().MatchString(text) }
}

const (
	hourAndMinute = `([01]\d|2[0-3]):[0-5]\d`
	timeOfDay     = `(` + hourAndMinute + `:[0-5]\d(\.\d{1,9})?|24:00:00(\.0{1,9})?)`
)

var (
	looksLikeDate = wholly(`(\d{4}|\+\d{5,9}|-\d{4,9})-\d\d-\d\d`)
	isTime        = wholly(timeOfDay + `(Z|[+-]` + hourAndMinute + `)`)
	isTimeOfDate  = wholly(timeOfDay + `(Z|[+-]((0\d|1[0-7]):[0-5]\d|18:00))`)
)

func isDate(text string) bool {
	if !looksLikeDate(text) {
		return false
	}
	// The last four digits of a year decide whether it is a leap year.
	_, err := time.Parse(time.DateOnly, text[len(text)-len(time.DateOnly):])
	return err == nil
}

func isDateTime(text string) bool {
	date, clock, _ := strings.Cut(text, "T")
	digits, _, _ := strings.Cut(date, "-")
	year, _ := strconv.Atoi(digits)
	return year > 0 && isDate(date) && isTimeOfDate(clock)
}

// isRegex also accepts a pattern that is valid in Java, but that javaregex cannot run.
func isRegex(text string) bool {
	_, err := javaregex.NewSearcher(text)
	invalid, ok := errors.AsType[*javaregex.SyntaxError](err)
	return !ok || invalid.IsUnsupported()
}
