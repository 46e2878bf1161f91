package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Options says what is measured and how.
type Options struct {
	Cases   *regexp.Regexp
	Servers *regexp.Regexp
	Rounds  int           // the number of measured rounds per server
	Time    time.Duration // the measured duration of each run
	Warmup  time.Duration // the unmeasured load at the start of each run
	Discard int           // the number of warm-up rounds
	// Settle is the minimum length of the warm-up round for a server with a JIT compiler.
	Settle   time.Duration
	Touch    int       // the MB of memory to touch before each run
	Dir      string    // the servers' data directory; temporary by default
	Port     int       // the lowest port for servers
	Binary   string    // the gregor binary, whose tools run against every server
	Out      io.Writer // receives progress messages
	Small    bool      // production cases run at a small size
	Profiles string    // a directory for gregor's CPU profiles; empty: none are taken
}

// Column is what a case measured on one server, run by run.
type Column struct {
	Server string    `json:"server"`
	Runs   []Figures `json:"runs"`
}

// Outcome is a case that was measured.
type Outcome struct {
	Name    string   `json:"name"`
	Title   string   `json:"title"`
	Command string   `json:"command"` // the command line that measured the case
	Main    string   `json:"main"`
	Show    []string `json:"show"`
	Columns []Column `json:"servers"`
	Notes   []string `json:"notes,omitempty"` // what was not measured, and why
}

// Column returns the results of a server, or nil.
func (o Outcome) Column(server string) *Column {
	if i := slices.IndexFunc(o.Columns, func(c Column) bool { return c.Server == server }); i >= 0 {
		return &o.Columns[i]
	}
	return nil
}

// Spread returns the median, minimum and maximum of the named measurement over all runs.
func (c Column) Spread(name string) Spread { return spread(c.values(name)) }

func (c Column) values(name string) (values []float64) {
	for _, r := range c.Runs {
		if v, ok := r[name]; ok {
			values = append(values, v)
		}
	}
	return values
}

// Run measures every chosen case on every chosen server, and passes each outcome to done as soon as
// it is complete. It continues after a failure, and returns all errors.
func Run(ctx context.Context, o Options, servers []Server, cases []Case, done func(Outcome) error) error {
	clean, err := o.prepareDir()
	if err != nil {
		return err
	}
	defer clean()
	var errs []error
	for _, c := range cases {
		if !o.Cases.MatchString(c.Name) {
			continue
		}
		out, err := o.measure(ctx, c, servers)
		if ctx.Err() != nil {
			return errors.Join(append(errs, context.Cause(ctx))...)
		}
		errs = append(errs, err)
		if len(out.Columns) > 0 {
			errs = append(errs, done(out))
		}
	}
	return errors.Join(errs...)
}

// prepareDir creates a temporary directory unless Dir is set. clean removes what the runs leave.
func (o *Options) prepareDir() (clean func(), err error) {
	if o.Dir != "" {
		return func() { os.RemoveAll(o.old()) }, nil
	}
	o.Dir, err = os.MkdirTemp("", "gregor-bench-")
	return func() { os.RemoveAll(o.Dir) }, err
}

// started is a server that runs for a case.
type started struct {
	Server
	Instance // nil while it does not run
	profiler *profiler
	runs     []Figures
	notes    []string
	left     bool // the server has failed, or does not support the case
	err      error
}

// choose returns the servers of a case.
func (o *Options) choose(c *Case, servers []Server) (all []*started) {
	for _, s := range servers {
		if !o.Servers.MatchString(s.Name()) || c.Only != nil && !slices.Contains(c.Only, s.Name()) {
			continue
		}
		if has, ok := s.(Chooser); ok && !has.Has(c) {
			continue
		}
		one := &started{Server: s}
		if why, ok := c.Except[s.Name()]; ok {
			one.left = true
			one.notes = []string{s.Name() + ": " + why}
		}
		all = append(all, one)
	}
	return all
}

func (o *Options) measure(ctx context.Context, c Case, servers []Server) (out Outcome, err error) {
	if c.Paired {
		o = o.paired()
	}
	all := o.choose(&c, servers)
	rounds, discard := o.Rounds, o.Discard
	switch {
	case c.Series != nil:
		rounds, discard = 1, 0
		c.Config.usualTimes = true
	case c.Fresh:
		discard = 0
	}
	for round := range rounds + discard {
		// A server that runs right after Apache Kafka is a fifth slower, so vary the order if there
		// are more than two servers.
		order := slices.DeleteFunc(slices.Clone(all), func(s *started) bool { return s.left })
		if len(order) > 2 || c.Paired {
			rand.New(rand.NewPCG(uint64(round), 0)).Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		}
		for _, s := range order {
			o.turn(ctx, s, &Target{Case: &c, Server: s.Name(), Topic: fmt.Sprintf("bench-%d", round), Round: max(0, round-discard+1),
				Time: o.Time, Warmup: o.Warmup, Options: o, settles: settles(s.Server)})
			if s.left || c.Fresh || c.Series != nil || c.Paired && (round+1)%pairsPerStart == 0 {
				err = errors.Join(err, o.end(s, c.Fresh))
			}
		}
	}
	out = Outcome{Name: c.Name, Title: c.Title, Main: c.Main, Show: c.Show}
	for _, s := range all {
		err = errors.Join(err, s.err, o.end(s, c.Fresh))
		out.Notes = append(out.Notes, s.notes...)
		if len(s.runs) > 0 {
			out.Columns = append(out.Columns, Column{Server: s.Name(), Runs: s.runs})
		}
	}
	return out, err
}

// turn runs a benchmark case once on one server, and records the measurements or the error.
func (o *Options) turn(ctx context.Context, s *started, t *Target) {
	if t.settles && t.Round == 0 {
		t.Time = max(t.Time, o.Settle)
	}
	figures, err := o.once(ctx, s, t)
	if err == nil && t.Case.Series == nil {
		err = t.keep(0, figures)
	}
	if err == nil && s.profiler != nil {
		err = s.profiler.err
	}
	s.left = err != nil
	if s.left && !errors.Is(err, ErrNotThisOne) {
		cause, _, _ := strings.Cut(err.Error(), "\n")
		t.Note("failed: " + cause)
		s.err = fmt.Errorf("%s: %s: %w", t.Case.Name, s.Name(), err)
		if s.Instance != nil {
			s.err = fmt.Errorf("%w\nlog of %s:\n%s", s.err, s.Name(), tail(s.Log(), 2000))
		}
		if o.Out != nil {
			fmt.Fprintf(o.Out, "%-12s %-16s failed: %s\n", t.Case.Name, t.Server, cause)
		}
	}
	s.runs = append(s.runs, t.runs...)
	s.notes = append(s.notes, t.notes...)
}

// keep prints measured figures, and adds them to the results of the target's i-th run. The figures
// of round 0, the warm-up, are only printed.
func (t *Target) keep(i int, f Figures) error {
	if t.Case.Paired {
		f = Figures{t.Case.Main: f[t.Case.Main]}
	}
	t.Options.progress(t, f)
	if t.Round == 0 {
		return nil
	}
	for name, v := range f {
		if math.IsNaN(v) || math.IsInf(v, 0) { // JSON has no such numbers, so the whole report would be lost
			return fmt.Errorf("the figure %q is %v", name, v)
		}
	}
	if i == len(t.runs) {
		t.runs = append(t.runs, Figures{})
	}
	t.runs[i].Add(f)
	return nil
}

// begin starts a server if it does not run.
func (o *Options) begin(ctx context.Context, s *started, c *Case) (err error) {
	if s.Instance != nil {
		return nil
	}
	config, server := c.Config, s.Server
	config.Dir = filepath.Join(o.Dir, s.Name())
	if config.Port, err = freePort(o.Port, config.ports()); err != nil {
		return err
	}
	if _, ours := unguarded(server).(Gregor); ours && o.Profiles != "" && !c.Paired {
		config.debugAddr = fmt.Sprintf("%s:%d", config.host(0).Name, config.Port+config.ports()-1)
		s.profiler = &profiler{addr: config.debugAddr, dir: filepath.Join(o.Profiles, c.Name), server: s.Name()}
	}
	if config.Login {
		server = Login{server}
	}
	instance, err := server.Start(ctx, config)
	if err != nil {
		return fmt.Errorf("start: %w", err)
	}
	s.Instance = instance
	return nil
}

// end stops a server and deletes its data. If keep is true, it only moves the data aside, to be
// deleted after all measurements.
func (o *Options) end(s *started, keep bool) (err error) {
	dir := filepath.Join(o.Dir, s.Name())
	if s.Instance != nil {
		resume(s.Pids())
		err = s.Close()
		s.Instance = nil
	}
	if _, there := os.Stat(dir); !keep || there != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	if errMake := os.MkdirAll(o.old(), 0o755); errMake != nil {
		return errors.Join(err, errMake)
	}
	away, errAway := os.MkdirTemp(o.old(), s.Name())
	return errors.Join(err, errAway, os.Rename(dir, filepath.Join(away, "data")))
}

// old returns the directory to which a server's data is moved until all measurements are done.
//
// Deleting the data at once would distort the results. Without a journal, ext4 does not reuse an
// inode that was freed within the last minute, and scans past each such inode whenever it creates a
// file. Tens of thousands of them make the next server several times slower.
func (o *Options) old() string { return filepath.Join(o.Dir, ".old") }

// once performs one run on one server, which is paused before and afterwards.
func (o *Options) once(ctx context.Context, s *started, t *Target) (f Figures, err error) {
	if err := o.begin(ctx, s, t.Case); err != nil {
		return nil, err
	}
	t.Instance, t.profiler = s.Instance, s.profiler
	resume(t.Pids())
	defer func() { pause(t.Pids()) }()
	if t.Case.Production {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.patience())
		defer cancel()
	}
	if t.Case.Series != nil {
		return nil, t.series(ctx)
	}
	topics := t.topics()
	for i, topic := range topics {
		if err := t.Create(ctx, topic); err != nil {
			return nil, err
		}
		defer func() {
			errDrop := t.Drop(ctx, topics[i])
			if err == nil {
				err = errDrop
			}
		}()
	}
	mb := o.Touch
	if t.Case.Touch != 0 {
		mb = t.Case.Touch
	}
	if err := touch(ctx, mb); err != nil {
		return nil, err
	}
	if d, ok := t.Instance.(Driver); ok && !t.Case.Any {
		return d.Drive(ctx, t)
	}
	return t.Case.Measure(ctx, t)
}

// patience returns the timeout for one run of a benchmark case that simulates a production
// workload.
func (o *Options) patience() time.Duration {
	return 4*time.Minute + 2*longestSettling*o.Settle + 4*time.Duration(o.Rounds)*o.Time
}

func (t *Target) topics() []Topic {
	if t.Case.NoTopic {
		return nil
	}
	w := t.Case.Workload
	one := Topic{
		Name: t.Topic, Partitions: max(w.Partitions, 1), Replicas: w.Replicas,
		Flush: w.Flush, Keep: w.Keep, SegmentBytes: w.SegmentBytes, Compact: w.Compact,
	}
	if w.Topics <= 1 {
		return []Topic{one}
	}
	topics := make([]Topic, w.Topics)
	for i := range topics {
		topics[i] = one
		topics[i].Name = fmt.Sprintf("%s-%d", t.Topic, i)
	}
	return topics
}

func (o *Options) progress(t *Target, f Figures) {
	if o.Out == nil {
		return
	}
	fmt.Fprintf(o.Out, "%-12s %-16s %d ", t.Case.Name, t.Server, t.Round)
	for _, name := range append([]string{t.Case.Main}, t.Case.Show...) {
		if v, ok := f[name]; ok {
			fmt.Fprintf(o.Out, "  %s %s", describe(name).show(v), name)
		}
	}
	fmt.Fprintln(o.Out)
}

func tail(s string, n int) string { return s[max(0, len(s)-n):] }
