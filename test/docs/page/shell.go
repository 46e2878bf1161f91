package page

import (
	"cmp"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"gregor/test/kit"
)

// Job is a command that runs or has run.
type Job struct {
	site    *Site
	origin  string // the page and the line
	text    string
	process *kit.Process
	input   io.WriteCloser
	shown   *shownOutput // nil unless the page shows the command's output
}

// Sh runs a command that is not on the page. The command must succeed and print each of the texts.
func (s *Site) Sh(command string, prints ...string) *Job {
	s.t.Helper()
	return s.Background(command).Exits(0).Prints(prints...)
}

// Background starts a command that is not on the page, and does not wait for it.
func (s *Site) Background(command string) *Job {
	s.t.Helper()
	return s.start("set-up", command)
}

var (
	setsVariable     = regexp.MustCompile(`^(?:export )?` + assignment + `$`)
	changesDirectory = regexp.MustCompile(`^cd \S+$`)
)

func (s *Site) start(origin, text string) *Job {
	s.t.Helper()
	s.t.Logf("%s: %s", origin, text)
	j := s.launch(origin, text)
	s.t.Cleanup(func() {
		if s.t.Failed() && j.Running() {
			s.t.Logf("still running: %v", j)
		}
	})
	return j
}

// launch runs a command in a new shell. Variable assignments and directory changes are saved in a
// file, which the shells of later commands load.
func (s *Site) launch(origin, text string) *Job {
	s.t.Helper()
	script, err := s.localCommand(text)
	if err != nil {
		s.t.Fatalf("%s: %s: %v", origin, text, err)
	}
	if setsVariable.MatchString(text) {
		name, _, _ := strings.Cut(strings.TrimPrefix(text, "export "), "=")
		script += "\ndeclare -p " + name + ` >>"$BASH_ENV"`
	} else if changesDirectory.MatchString(text) {
		script += "\n" + `printf 'cd %q\n' "$PWD" >>"$BASH_ENV"`
	}
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = s.Dir
	cmd.Env = slices.Concat([]string{"BASH_ENV=" + s.Path(".shell-state")}, s.defaultCluster(script), s.Env)
	cmd.SysProcAttr = ownGroup()
	j := &Job{site: s, origin: origin, text: text}
	j.input, err = cmd.StdinPipe()
	s.check(err)
	j.process, err = kit.TryStartProcess(cmd)
	s.check(err)
	s.t.Cleanup(j.Kill)
	return j
}

// String returns the command and the end of its output.
func (j *Job) String() string {
	output := j.Output()
	return fmt.Sprintf("%s: %s\n%s", j.origin, j.text, output[max(0, len(output)-4000):])
}

// Output returns what the command has written so far, to standard output and standard error.
func (j *Job) Output() string { return j.process.Out.String() }

// Running reports whether the command is still running.
func (j *Job) Running() bool {
	select {
	case <-j.process.Done():
		return false
	default:
		return true
	}
}

// Type writes lines to the command's input.
func (j *Job) Type(lines ...string) *Job {
	j.site.t.Helper()
	if _, err := fmt.Fprintln(j.input, strings.Join(lines, "\n")); err != nil {
		j.site.t.Fatalf("%v: %v", err, j)
	}
	return j
}

// Wait closes the command's input, waits for the command to exit, and returns its exit code.
func (j *Job) Wait() int {
	j.site.t.Helper()
	j.input.Close()
	return j.process.WaitAtMost(j.site.t, j.site.Timeout)
}

// Exits is like Wait, but fails the test unless the exit code is want.
func (j *Job) Exits(want int) *Job {
	j.site.t.Helper()
	if got := j.Wait(); got != want {
		j.site.t.Fatalf("got exit code %d, want %d: %v", got, want, j)
	}
	return j
}

// Prints waits until the command has printed each of the texts. Example ports, hosts and paths in
// the texts are first replaced with those that the test really uses.
func (j *Job) Prints(texts ...string) *Job {
	j.site.t.Helper()
	kit.Eventually(j.site.t, func() error {
		if !j.Running() {
			return nil
		}
		return j.checkOutput(texts)
	})
	j.site.check(j.checkOutput(texts))
	return j
}

func (j *Job) checkOutput(texts []string) error {
	for _, text := range texts {
		if !strings.Contains(j.Output(), j.site.Localize(text)) {
			return fmt.Errorf("the output lacks %q: %v", text, j)
		}
	}
	return nil
}

// PrintsAsShown waits until a command that keeps running has printed the output that the page
// shows.
func (j *Job) PrintsAsShown() *Job {
	j.site.t.Helper()
	kit.Eventually(j.site.t, j.shown.check)
	return j
}

// Serves waits until a broker or controller has logged that it has started.
func (j *Job) Serves() *Job {
	j.site.t.Helper()
	return j.Prints("[node] started")
}

// Find returns the first group of a regular expression in the output so far.
func (j *Job) Find(pattern string) string {
	j.site.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(j.Output())
	if match == nil {
		j.site.t.Fatalf("nothing in the output matches %#q: %v", pattern, j)
	}
	return match[1]
}

// Again starts the same command once more, and does not wait for it.
func (j *Job) Again() *Job {
	j.site.t.Helper()
	return j.repeatedAs(j.site.start(j.origin, j.text))
}

func (j *Job) repeatedAs(run *Job) *Job {
	run.shown = j.shown
	if j.shown != nil {
		j.shown.runs = append(j.shown.runs, run)
	}
	return run
}

// Until repeats the command until it succeeds and prints each of the texts, and until it has
// printed the output that the page shows. It returns that run.
func (j *Job) Until(texts ...string) *Job {
	j.site.t.Helper()
	run := j
	kit.Eventually(j.site.t, func() error {
		code := run.Wait()
		err := cmp.Or(run.checkOutput(texts), j.shown.check())
		if code != 0 {
			err = fmt.Errorf("got exit code %d, want 0: %v", code, run)
		}
		if err != nil {
			run = j.repeatedAs(j.site.launch(j.origin, j.text))
		}
		return err
	})
	return run
}

// Interrupt presses Ctrl-C and waits for the end of the command, which must still be running.
func (j *Job) Interrupt() *Job {
	j.site.t.Helper()
	if !j.Running() {
		j.site.t.Fatalf("the command has ended before Ctrl-C: %v", j)
	}
	signalGroup(j.process.Cmd.Process.Pid, syscall.SIGINT)
	j.process.Wait(j.site.t)
	return j
}

// Kill ends the processes of the command as a crash does.
func (j *Job) Kill() {
	if j.Running() {
		signalGroup(j.process.Cmd.Process.Pid, syscall.SIGKILL)
		j.process.Kill()
	}
}
