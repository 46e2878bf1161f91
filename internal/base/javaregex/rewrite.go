package javaregex

import (
	"fmt"
	"strings"

	"github.com/dlclark/regexp2/v2"
)

// Rewriter replaces the matches of a pattern, like Java's String.replaceAll.
type Rewriter struct {
	text string
	re   *regexp2.Regexp
}

// NewRewriter compiles a Java pattern for use in replacements.
func NewRewriter(text string) (*Rewriter, error) {
	t, err := translate(text)
	if err != nil {
		return nil, err
	}
	re, err := compileFull(text, t.full.String())
	if err != nil {
		return nil, err
	}
	return &Rewriter{text, re}, nil
}

// Replace replaces each match in text with template. In the template, $1 stands for the first
// group, and a backslash escapes the next character. A dollar sign that is not followed by the
// number of a group is literal.
func (w *Rewriter) Replace(text, template string) (string, error) {
	return w.replace(text, template, -1)
}

// ReplaceFirst is like Replace, but replaces only the first match.
func (w *Rewriter) ReplaceFirst(text, template string) (string, error) {
	return w.replace(text, template, 1)
}

func (w *Rewriter) replace(text, template string, count int) (string, error) {
	result, err := w.re.ReplaceFunc(text, func(m regexp2.Match) string { return expand(template, &m) }, -1, count)
	return result, tooLong(w.text, text, err)
}

func expand(template string, m *regexp2.Match) string {
	var b strings.Builder
	runes := []rune(template)
	for i := 0; i < len(runes); i++ {
		switch {
		case runes[i] == '\\' && i+1 < len(runes):
			i++
			b.WriteRune(runes[i])
		case runes[i] == '$' && i+1 < len(runes) && runes[i+1] >= '0' && runes[i+1] <= '9' && int(runes[i+1]-'0') < m.GroupCount():
			i++
			group := int(runes[i] - '0')
			// Consume digits while they form the number of an existing group. With fewer than
			// twelve groups, $12 means group 1 followed by "2".
			for i+1 < len(runes) && runes[i+1] >= '0' && runes[i+1] <= '9' && group*10+int(runes[i+1]-'0') < m.GroupCount() {
				i++
				group = group*10 + int(runes[i]-'0')
			}
			if g := m.GroupByNumber(group); g != nil && len(g.Captures) > 0 {
				fmt.Fprint(&b, g.String())
			}
		default:
			b.WriteRune(runes[i])
		}
	}
	return b.String()
}
