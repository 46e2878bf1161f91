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
	// ErrNotNeeded means that there is nothing to recover. It is returned wrapped in another error.
	ErrNotNeeded = errors.New("nothing to recover")
	// ErrRunning means that a running node must be stopped first. It is returned wrapped in another
	// error.
	ErrRunning = errors.New("a node is running")
)

// Plan describes a recovery that has not been executed yet. Each entry of its lists consists of
// full sentences for the operator.
type Plan struct {
	Found  []string
	Steps  []string
	Losses []string
	Next   []string // what the operator does afterwards

	execute func(ctx context.Context, w io.Writer) error
}

// Print writes what was found, what the recovery will do, and what would be lost. If the recovery
// cannot be executed, it writes only what was found.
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

// Execute carries out the plan, and prints the operator's next steps.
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

// printable escapes unprintable characters. Clients choose the names of users and groups, and must
// not be able to send control sequences to the operator's terminal.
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

// printableError escapes unprintable characters in the text of an error, which may contain names
// that clients have chosen.
type printableError struct{ error }

func (e printableError) Error() string { return printable(e.error.Error()) }
func (e printableError) Unwrap() error { return e.error }

func add(list *[]string, format string, args ...any) {
	*list = append(*list, fmt.Sprintf(format, args...))
}
