package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
)

var (
	// ErrNotNeeded is wrapped if there is nothing to recover.
	ErrNotNeeded = errors.New("nothing to recover")
	// ErrRunning is wrapped if a node runs that must be stopped first.
	ErrRunning = errors.New("a node is running")
)

// Plan is a recovery that has not been done yet. Each of its texts is one or more full sentences.
type Plan struct {
	Found  []string
	Steps  []string
	Losses []string
	Next   []string // what the operator does afterwards

	execute func(ctx context.Context, w io.Writer) error
}

// Print writes what was found, what Execute does, and what is lost by it. The plan of a refusal has only the first.
func (p *Plan) Print(w io.Writer) {
	printSection(w, "Found", p.Found)
	if p.execute == nil {
		return
	}
	printSection(w, "Plan", p.Steps)
	if len(p.Losses) == 0 {
		printSection(w, "What would be lost", []string{"Nothing, as far as these sources show."})
	}
	printSection(w, "What would be lost", p.Losses)
}

// Execute does what the plan says, and writes what the operator has to do next.
func (p *Plan) Execute(ctx context.Context, w io.Writer) error {
	if p.execute == nil {
		return errors.New("this recovery was refused")
	}
	if err := p.execute(ctx, w); err != nil {
		return err
	}
	fmt.Fprint(w, "Done.\n")
	if len(p.Next) > 0 {
		fmt.Fprintln(w)
	}
	printSection(w, "Next steps", p.Next)
	return nil
}

func printSection(w io.Writer, title string, items []string) {
	if len(items) == 0 {
		return
	}
	fmt.Fprintf(w, "%s:\n", title)
	for _, item := range items {
		fmt.Fprintf(w, "  - %s\n", printable(item))
	}
	fmt.Fprintln(w)
}

// printable escapes what is no text. Clients choose the names of users and groups, and must not write to the operator's terminal.
func printable(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// printableError is an error that may quote a source.
type printableError struct{ error }

func (e printableError) Error() string { return printable(e.error.Error()) }
func (e printableError) Unwrap() error { return e.error }

func add(list *[]string, format string, args ...any) {
	*list = append(*list, fmt.Sprintf(format, args...))
}
