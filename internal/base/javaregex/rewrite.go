package javaregex

import (
	"fmt"
	"strings"

	"github.com/dlclark/regexp2/v2"
)

// Rewriter replaces what a pattern matches, as String.replaceAll does.
type Rewriter struct {
	text string
	re   *regexp2.Regexp
}

// NewRewriter reads a pattern.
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

// Replace puts template in the place of each match. $1 in it is the first group, and a backslash takes the next character as it is. A
// dollar sign before anything but the number of a group is itself.
func (w *Rewriter) Replace(text, template string) (string, error) {
	return w.replace(text, template, -1)
}

// ReplaceFirst is Replace for the first match only.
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
			// As many digits as there are groups for: $12 is the second group's neighbour "2" if there are less than twelve.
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
