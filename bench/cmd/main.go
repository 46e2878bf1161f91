// Command bench measures gregor beside its peers and beside the physical limit: see package
// harness.
//
//	make build build/bench
//	build/bench -cases 'large|small' -servers 'gregor|limit' -seconds 3 -rounds 3
//	build/bench tables docs/performance/figures.json
//	build/bench plot docs/performance/figures.json build/plots
//	build/bench -cases large -gregor before=/tmp/old/gregor -gregor after=build/gregor
//	build/bench -cases 'prod-.*' -servers gregor -profiles build/profiles
//	build/bench distant -cases 'distant-acks|distant-catch-up' -round-trip 10ms -release 0.4.0
//	build/bench settings -cases 'settings-fetch-.*'
//	build/bench mirror -cases mirror-delay
//	build/bench backup -servers gregor -cases 'backup-s3-.*'
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"gregor/bench/backup"
	"gregor/bench/cases"
	"gregor/bench/cases/production"
	"gregor/bench/distant"
	"gregor/bench/harness"
	"gregor/bench/mirror"
	"gregor/bench/plot"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		if !errors.Is(err, errReported) {
			fmt.Fprintln(os.Stderr, "bench:", err)
		}
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) > 0 {
		switch args[0] { // subcommands, including the processes that the harness starts
		case "limit":
			return harness.ServeLimit(ctx, args[1:])
		case "touch":
			return harness.Touch(args[1:])
		case "plot":
			return plot.Draw(args[1:])
		case "tables":
			return tables(args[1:])
		case "distant":
			return runSuite(ctx, distant.Goals, cases.Apache, args)
		case "settings":
			return runSuite(ctx, distant.Variations, cases.Apache, args)
		case "mirror":
			return runSuite(ctx, func(s distant.Settings) mirror.Suite { return mirror.Suite{Extra: s.Extra} }, mirror.MirrorMaker, args)
		case "backup":
			return runSuite(ctx, func(s distant.Settings) backup.Suite { return backup.Suite{Extra: s.Extra} }, cases.Apache, args)
		}
	}
	c, err := parse(args)
	if err != nil {
		return err
	}
	if c.list {
		for _, one := range c.cases {
			fmt.Printf("%-18s %s\n", one.Name, one.Title)
		}
		for _, s := range c.servers {
			fmt.Println("server", s.Name())
		}
		return nil
	}
	outcomes, err := c.measure(ctx, func(soFar []harness.Outcome) error {
		fmt.Println(soFar[len(soFar)-1].Table())
		return c.save(soFar)
	})
	fmt.Print(harness.Goals(slices.Concat(cases.Goals, production.Goals), outcomes))
	if c.options.Small {
		fmt.Println("\nWith -small the sizes are not those that the titles and goals name.")
	}
	if err != nil {
		return err
	}
	if c.expect != "" {
		if err := c.check(ctx, outcomes); err != nil {
			return err
		}
	}
	return c.writeDocument(outcomes)
}

// tables prints all results in a file that -json has written.
func tables(args []string) error {
	if len(args) != 1 {
		return errors.New("tables FILE: the JSON that -json wrote")
	}
	if _, err := os.Stat(args[0]); err != nil {
		return err
	}
	r, err := harness.ReadReport(args[0])
	if err == nil {
		fmt.Print(r.Figures())
	}
	return err
}

// measure runs the cases, and records the command line in each outcome. It calls afterCase with the
// outcomes so far.
func (c *command) measure(ctx context.Context, afterCase func([]harness.Outcome) error) (outcomes []harness.Outcome, err error) {
	err = harness.Run(ctx, c.options, c.servers, c.cases, func(o harness.Outcome) error {
		o.Command = "build/bench " + strings.Join(c.args, " ")
		outcomes = append(outcomes, o)
		return afterCase(outcomes)
	})
	return outcomes, err
}

// check compares the outcomes with the expectations. A case that has regressed is measured again,
// because other work on the machine may have disturbed it.
func (c *command) check(ctx context.Context, outcomes []harness.Outcome) error {
	e, err := harness.ReadExpectation(c.expect)
	if err != nil {
		return err
	}
	say := func(line string) { fmt.Println(line) }
	bad, err := e.Check(outcomes, c.main, say)
	if err != nil || len(bad) == 0 {
		return err
	}
	fmt.Println("measured again:", strings.Join(bad, ", "))
	if c.options.Cases, err = whole(strings.Join(bad, "|")); err != nil {
		return err
	}
	if outcomes, err = c.measure(ctx, func([]harness.Outcome) error { return nil }); err != nil {
		return err
	}
	if bad, err = e.Check(outcomes, c.main, say); err == nil && len(bad) > 0 {
		err = fmt.Errorf("%s: slower than %s says, twice", strings.Join(bad, ", "), c.expect)
	}
	return err
}

// report returns the outcomes, merged with earlier results from the -json file if the flags ask for
// that.
func (c *command) report(outcomes []harness.Outcome) (harness.Report, error) {
	r := harness.Report{Machine: harness.ThisMachine(), Cases: slices.Clone(outcomes)}
	if c.merge || len(outcomes) == 0 {
		before, err := harness.ReadReport(c.json)
		if err != nil {
			return r, err
		}
		var names []string
		suites := slices.Concat(distant.Goals(distant.Default).Cases(), mirror.Suite{}.Cases(), backup.Suite{}.Cases())
		for _, one := range slices.Concat(cases.All(), suites) {
			names = append(names, one.Name)
		}
		if len(outcomes) == 0 {
			r.Machine = before.Machine
		}
		r = before.Merge(r, names)
	}
	return r, nil
}

// save writes the file that -json names.
func (c *command) save(outcomes []harness.Outcome) error {
	if c.json == "" {
		return nil
	}
	r, err := c.report(outcomes)
	if err != nil {
		return err
	}
	return r.WriteFile(c.json)
}

// writeDocument updates the file that -document names.
func (c *command) writeDocument(outcomes []harness.Outcome) error {
	if c.document == "" {
		return nil
	}
	r, err := c.report(outcomes)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(c.document)
	if err != nil {
		return err
	}
	changed, err := page(string(text), r, c.main)
	if err != nil {
		return fmt.Errorf("%s: %w", c.document, err)
	}
	return os.WriteFile(c.document, []byte(changed), 0o644)
}

// page inserts the description of the benchmark machine and the result tables into a document's
// text.
func page(text string, r harness.Report, server string) (string, error) {
	if slices.ContainsFunc(r.Cases, func(o harness.Outcome) bool { return strings.HasPrefix(o.Name, production.Prefix) }) {
		var err error
		text, err = harness.Document(text, "production", harness.SideBySide(production.Page, r.Cases, server, cases.Apache))
		if err != nil {
			return "", err
		}
	}
	if slices.ContainsFunc(r.Cases, func(o harness.Outcome) bool { return strings.HasPrefix(o.Name, distant.Prefix) }) {
		table, _ := harness.Judge(distant.Goals(distant.Default).Rows(), r.Cases, server, []harness.Peer{cases.Apache}, 1)
		var err error
		if text, err = harness.Document(text, "distant", table); err != nil {
			return "", err
		}
	}
	if slices.ContainsFunc(r.Cases, func(o harness.Outcome) bool { return strings.HasPrefix(o.Name, mirror.Prefix) }) {
		table, _ := harness.Judge(mirror.Suite{}.Rows(), r.Cases, server, []harness.Peer{mirror.MirrorMaker}, 1)
		var err error
		if text, err = harness.Document(text, "mirror", table); err != nil {
			return "", err
		}
	}
	return harness.Document(text, "ratios", r.Machine.String()+"\n\n"+harness.Ratios(cases.Page, r.Cases, server, cases.Peers))
}
