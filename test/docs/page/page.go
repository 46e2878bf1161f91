package page

import (
	"fmt"
	"strings"
	"testing"

	"gregor/test/kit"
)

// Page is a page of the manual whose commands a test runs in order. Its methods select a command by
// a substring. They first run all commands before the selected command, and these must succeed.
type Page struct {
	*Site
	name string
	left []Command
}

// Open prepares to test the commands on a documentation page, and installs gregor for them. The
// name argument is the page's path in the repository. The page needs the given programs; see
// [kit.Needs].
func Open(t *testing.T, name string, needs ...string) *Page {
	t.Helper()
	kit.Needs(t, needs...)
	p := &Page{Site: NewSite(t), name: name, left: ToRun(t, name)}
	t.Cleanup(func() {
		if t.Failed() {
			return
		}
		for _, c := range p.left {
			t.Errorf("%s:%d: the test has not run this command, and %s does not list it: %s", name, c.Line, ExceptionsFile, c.Text)
		}
	})
	return p
}

// Before runs the page's commands up to, but not including, the next command that contains the
// given substring.
func (p *Page) Before(part string) {
	p.t.Helper()
	for i, c := range p.left {
		if strings.Contains(c.Text, part) {
			p.runNext(i)
			return
		}
	}
	p.t.Fatalf("%s has no further command with %q; these are left: %v", p.name, part, p.left)
}

// Rest runs all remaining commands.
func (p *Page) Rest() {
	p.t.Helper()
	p.runNext(len(p.left))
}

func (p *Page) runNext(count int) {
	p.t.Helper()
	for range count {
		p.startNext().Exits(0)
	}
}

func (p *Page) startNext() *Job {
	p.t.Helper()
	c := p.left[0]
	p.left = p.left[1:]
	j := p.start(fmt.Sprintf("%s:%d", p.name, c.Line), c.Text)
	if c.Shown != "" {
		j.shown = &shownOutput{lines: p.Localize(c.Shown), runs: []*Job{j}}
		p.t.Cleanup(func() {
			if err := j.shown.check(); err != nil && !p.t.Failed() {
				p.t.Error(err)
			}
		})
	}
	return j
}

// Start starts a command without waiting for it. Use it for servers, consumers, interactive
// commands, and commands that must fail.
func (p *Page) Start(part string) *Job {
	p.t.Helper()
	p.Before(part)
	return p.startNext()
}

// Run runs the page's commands up to and including the next one that contains part. That command
// must succeed, and its output must contain every string in prints.
func (p *Page) Run(part string, prints ...string) *Job {
	p.t.Helper()
	return p.Start(part).Exits(0).Prints(prints...)
}

// Await is like [Page.Run], but repeats the command until it succeeds and its output contains every
// string in prints. Use it for commands whose output changes over time.
func (p *Page) Await(part string, prints ...string) *Job {
	p.t.Helper()
	return p.Start(part).Until(prints...)
}

// Block returns the first block of code that contains part, such as the settings that the page
// tells its reader to add.
func (p *Page) Block(part string) string {
	p.t.Helper()
	return Block(p.t, p.name, part)
}

// Block is like [Page.Block], but reads a page that the test has not opened.
func Block(t testing.TB, name, part string) string {
	t.Helper()
	for _, c := range codeIn(Read(t, name)) {
		if text := strings.Join(c.lines, "\n"); !c.inline && strings.Contains(text, part) {
			return text
		}
	}
	t.Fatalf("%s has no block with %q", name, part)
	return ""
}
