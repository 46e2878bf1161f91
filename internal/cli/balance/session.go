package balance

import (
	"context"
	"errors"
	"io"
	"time"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/tool"
)

const (
	exitCodes      = "The exit code is 0 when it is done, 1 if it refuses or fails, and 130 after Ctrl-C."
	nothingChanged = "Interrupted. Nothing was changed."
)

// session holds the cluster connection and the output state of one invocation of a command.
type session struct {
	cluster  run.Client
	settings run.Options
	verbose  bool
	close    func()

	// screen receives all text output except errors.
	screen   *screen.Screen
	progress progressBar
	began    time.Time
	planned  bool            // the run has made its first plan
	noted    map[string]bool // the notes that have been shown
	json     io.Writer       // nil without --output json
	// jsonErr is the error from writing the plan as JSON while the moves were being executed.
	jsonErr error
}

func (o *options) open(ctx context.Context, streams tool.IO, settings run.Options) (*session, error) {
	s := &session{settings: settings, verbose: o.verbose.Seen(), began: time.Now(), noted: map[string]bool{}}
	text := streams.Out
	if streams.JSONOnly {
		text = streams.Err
		s.json = streams.Out
	}
	s.screen = &screen.Screen{Out: text, Terminal: tool.IsTerminal(text), Width: func() int { return tool.Columns(text) }}
	s.progress.screen = s.screen
	if s.screen.Terminal && tool.IsTerminal(streams.Err) {
		// Print the client's warnings above the progress bar.
		streams.Err = &screen.LineWriter{Line: s.say}
	}
	kafka, hangUp, err := o.connection.DialForLong(ctx, streams)
	if err != nil {
		return nil, err
	}
	s.cluster = connect.Through(kafka)
	// Survive a closed output pipe, as with `| head`. Otherwise SIGPIPE could kill the tool after
	// it has set a throttle and before it removes the throttle.
	restorePipe := tool.SurvivePipe()
	s.close = func() {
		s.screen.SetStatus("")
		hangUp()
		restorePipe()
	}
	return s, nil
}

// say prints text, which may have several lines.
func (s *session) say(text string) { s.screen.Line(text) }

// watched returns the run options with callbacks that display the progress. showFirst, if not nil,
// is called with the first plan.
func (s *session) watched(showFirst func(*plan.Cluster, *plan.Plan)) run.Options {
	settings := s.settings
	settings.Say = s.say
	settings.Progress = func(p run.Progress) { s.progress.show(p, time.Now()) }
	settings.Planned = func(cluster *plan.Cluster, p *plan.Plan) {
		switch {
		case !s.planned:
			s.planned = true
			if showFirst != nil {
				showFirst(cluster, p)
			}
			s.jsonErr = s.printJSON(p)
		case len(p.Moves) > 0:
			s.say("Planned again. " + report.Summary(p, 0)[0])
		}
	}
	return settings
}

// endRun prints a summary of the executed moves. If err is nil, it also prints the given concluding
// sentences. It returns the error with which the command should exit.
func (s *session) endRun(ctx context.Context, result run.Result, conclusions []string, err error) error {
	s.screen.SetStatus("")
	done := report.Done(result)
	if err != nil {
		if done != "" {
			s.say(done)
		}
		return interruptedOr(ctx, err, "Interrupted. Moves that have begun go on, throttled. Run the same command again to finish, "+
			"or with --cancel in place of --execute to stop them. Both remove the throttles.")
	}
	s.printNotes(result.Notes)
	switch {
	case done != "":
		s.say("Done in " + report.Time(time.Since(s.began)) + ". " + done)
	case len(conclusions) == 0:
		s.say("Done. Nothing had to be moved.")
	}
	for _, sentence := range conclusions {
		s.say(sentence)
	}
	if !s.planned {
		return s.printJSON(&plan.Plan{})
	}
	return s.jsonErr
}

// endCancel is like endRun, but reports the result of --cancel.
func (s *session) endCancel(ctx context.Context, result run.Result, err error) error {
	if err != nil {
		return interruptedOr(ctx, err, "Interrupted. Run the same command again to stop the other moves, and to remove the throttles.")
	}
	s.printNotes(result.Notes)
	if result.Cancelled == 0 {
		s.say("No move of gregor was running.")
	} else {
		s.say("Cancelled " + words.Count(result.Cancelled, "move") + ". Moves that were complete stay.")
	}
	if s.json == nil {
		return nil
	}
	return tool.PrintJSON(s.json, map[string]int{"cancelled": result.Cancelled})
}

// interruptedOr returns err, unless the user pressed Ctrl-C. In that case it returns an error that
// carries advice and the exit code tool.Interrupted.
func interruptedOr(ctx context.Context, err error, advice string) error {
	if ctx.Err() == nil {
		return err
	}
	return &tool.ExitError{Code: tool.Interrupted, Err: errors.New(advice)}
}
