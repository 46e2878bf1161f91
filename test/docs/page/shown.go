package page

import (
	"fmt"
	"regexp"
	"strings"
)

// shownOutput is the output that a page shows for a command, with the runs that can confirm it.
type shownOutput struct {
	lines string
	runs  []*Job
}

// check returns nil if one of the runs has printed all the lines, or if the page shows none.
func (s *shownOutput) check() (err error) {
	if s == nil {
		return nil
	}
	for _, run := range s.runs {
		line, isMissing := missingLine(s.lines, run.Output())
		if !isMissing {
			return nil
		}
		err = fmt.Errorf("the page shows the line %q, which the command has not printed: %v", line, run)
	}
	return err
}

// missingLine returns the first line of shown that output lacks.
func missingLine(shown, output string) (line string, isMissing bool) {
	var printed strings.Builder
	for line := range strings.Lines(output) {
		fmt.Fprintln(&printed, singleSpaced(line))
	}
	for line := range strings.Lines(shown) {
		if !isBlank(line) && !linePattern(singleSpaced(line)).MatchString(printed.String()) {
			return strings.TrimSpace(line), true
		}
	}
	return "", false
}

func singleSpaced(line string) string { return strings.Join(strings.Fields(line), " ") }

// varies matches the parts of a line that differ from run to run: what the page leaves out, and
// words with a digit, such as offsets, times and ids.
var varies = regexp.MustCompile(` ?… ?|[\w-]*\d[\w-]*(?:[.:+]\d[\w-]*)*`)

// linePattern returns an expression that finds a shown line as a whole line of the output.
func linePattern(line string) *regexp.Regexp {
	pattern, from := `(?m)^`, 0
	for _, at := range varies.FindAllStringIndex(line, -1) {
		pattern += regexp.QuoteMeta(line[from:at[0]])
		if strings.Contains(line[at[0]:at[1]], "…") {
			pattern += `.*`
		} else {
			pattern += `[\w.:+-]+`
		}
		from = at[1]
	}
	return regexp.MustCompile(pattern + regexp.QuoteMeta(line[from:]) + `$`)
}
