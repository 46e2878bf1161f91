package zkshell

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/cli/tool"
	"gregor/internal/zookeeper/client"
	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/secure"
)

const usage = `USAGE: zookeeper-shell zookeeper_host:port[/path] [-zk-tls-config-file file] [args...]

Runs commands on a ZooKeeper server, gregor's or Apache's. With a command it runs that one and ends. Without one it reads
commands; a terminal has line editing, history and completion of paths (Tab).

  -zk-tls-config-file file   A properties file with zookeeper.ssl.* keys: use TLS.
  -server host:port[/path]   The server, in place of the first argument.
  -timeout ms                The session's timeout (default: 30000).
  -waitforconnection         Wait for the connection before the first command.
  -r                         No effect: servers here are never read-only.
  --output text|json         With one of ls, get, stat: print the result alone, as text or as JSON.

To log in, name a login configuration file with a section Client:
KAFKA_OPTS=-Djava.security.auth.login.config=FILE

Commands
`

const examples = `
Examples
  zookeeper-shell.sh localhost:2181
  zookeeper-shell.sh localhost:2181 ls -R /brokers
  zookeeper-shell.sh localhost:2181 get -s /controller
  zookeeper-shell.sh localhost:2181/kafka create -e /mine "some data"
  zookeeper-shell.sh localhost:2181 --output json stat /brokers/ids/0
`

// zookeeperVersion is the ZooKeeper release whose shell this package emulates.
const zookeeperVersion = "3.8.4"

// Exit codes of ZooKeeper's shell (CliException).
const (
	exitFailed         = 1
	exitUnknownCommand = 127
)

func Command() tool.Command {
	return tool.Command{
		Name: "zookeeper-shell", Script: "zookeeper-shell", Summary: "Run one ZooKeeper command, or several in a session.",
		Run: tool.CheckingOutput(run),
		Words: func() []string {
			return append(slices.Sorted(maps.Keys(commands())),
				"-zk-tls-config-file", "-timeout", "-waitforconnection", "-r", "--output", "--help")
		},
	}
}

// options is the parsed command line of zookeeper-shell.
type options struct {
	server  string
	tlsFile string
	timeout time.Duration
	wait    bool
	output  string   // "", "text" or "json"
	command []string // empty for an interactive session
}

func parseOptions(args []string) (options, error) {
	f := options{timeout: 30 * time.Second}
	for len(args) > 0 {
		word := args[0]
		name, value, hasValue := strings.Cut(word, "=")
		if f.server != "" && !strings.HasPrefix(word, "-") {
			f.command = args
			return f, nil
		}
		args = args[1:]
		if slices.Contains([]string{"-zk-tls-config-file", "-timeout", "--output", "-server"}, name) && !hasValue {
			if len(args) == 0 {
				return f, fmt.Errorf("no argument found for option %s", name)
			}
			value, args = args[0], args[1:]
		}
		switch name {
		case "--help", "-h":
			return f, tool.ErrHelp
		case "--version":
			return f, tool.ErrVersion
		case "-zk-tls-config-file":
			f.tlsFile = value
		case "-timeout":
			ms, err := strconv.ParseInt(value, 10, 32)
			if err != nil || ms < 1 {
				return f, fmt.Errorf("-timeout %s: must be a number of milliseconds, 1 or more", value)
			}
			f.timeout = time.Duration(ms) * time.Millisecond
		case "-waitforconnection":
			f.wait = true
		case "-r":
		case "--output":
			if value != "text" && value != "json" {
				return f, fmt.Errorf("--output %s: must be text or json", value)
			}
			f.output = value
		case "-server":
			f.server = value
		default:
			if strings.HasPrefix(word, "-") {
				return f, fmt.Errorf("%s is not a recognized option", strings.TrimLeft(name, "-"))
			}
			f.server = word
		}
	}
	if f.server == "" {
		return f, errors.New("the server is missing")
	}
	return f, nil
}

// shell holds the state of a zookeeper-shell session.
type shell struct {
	io      tool.IO
	mu      sync.Mutex // serializes output, because watch events arrive asynchronously
	flags   options
	dialer  *secure.Dialer
	zk      *client.Client
	server  string
	quiet   bool // print only the results of commands
	watches bool // whether events are printed
	history []string
	code    int
	ended   bool // set by the quit command
}

func run(ctx context.Context, args []string, io tool.IO) int {
	f, err := parseOptions(args)
	switch {
	case errors.Is(err, tool.ErrHelp):
		fmt.Fprint(io.Out, usage)
		explainCommands(io.Out)
		fmt.Fprint(io.Out, tool.Advice(examples))
		return 0
	case errors.Is(err, tool.ErrVersion):
		fmt.Fprintln(io.Out, tool.KafkaVersion)
		return 0
	case err != nil:
		fmt.Fprintf(io.Err, "Error: %v\nUSAGE: zookeeper-shell zookeeper_host:port[/path] [-zk-tls-config-file file] [args...]\n", err)
		return 1
	}
	io.Out, io.Err = tool.ForData(io.Out), tool.ForData(io.Err)
	s := &shell{io: io, flags: f, server: f.server, watches: true, quiet: f.output != ""}
	if s.dialer, err = newDialer(f.tlsFile); err != nil {
		fmt.Fprintln(io.Err, "Error:", err)
		return 1
	}
	for _, warning := range s.dialer.Warnings {
		fmt.Fprintln(io.Err, "WARN", warning)
	}
	if _, _, err := client.ParseConnectString(f.server); err != nil {
		fmt.Fprintln(io.Err, "Error:", err)
		return 1
	}
	if !s.quiet {
		fmt.Fprintln(io.Out, "Connecting to "+f.server)
	}
	if f.wait {
		if err := s.connect(ctx, f.server); err != nil {
			return s.fail(err)
		}
		if _, err := s.zk.Call(ctx, &proto.SyncRequest{Path: s.zk.WithChroot("/")}); err != nil {
			s.fail(errorf("%v", err))
			return exitFailed
		}
	}
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	if len(f.command) > 0 {
		s.execute(ctx, f.command)
	} else {
		s.dialogue(ctx, interrupt)
	}
	if ctx.Err() != nil {
		s.code = tool.Interrupted
	}
	s.leave()
	return s.code
}

// connect closes the current session, if any, and opens a new session.
func (s *shell) connect(ctx context.Context, server string) (err error) {
	if s.zk != nil && s.zk.State() <= client.Connected {
		s.zk.Close()
	}
	s.server = server
	s.zk, err = client.Dial(ctx, server, s.flags.timeout, s.dialer.Dial, s.printEvent)
	if err != nil {
		return errorf("%v", err)
	}
	return nil
}

// printEvent prints a watch or session event.
func (s *shell) printEvent(e client.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watches && !s.quiet {
		fmt.Fprintf(s.io.Out, "\nWATCHER::\n\n%s\n", e)
	}
}

// print writes a command's result to standard output.
func (s *shell) print(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.io.Out, format, args...)
}

// warn writes to standard error.
func (s *shell) warn(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.io.Err, format+"\n", args...)
}

// fail prints an error and records its exit code. The shell exits with the code of its last
// command.
func (s *shell) fail(err error) int {
	s.code = exitFailed
	if known, ok := errors.AsType[*commandError](err); ok {
		s.code = known.code
	}
	s.warn("%v", err)
	return s.code
}

// leave ends the session and prints nothing.
func (s *shell) leave() {
	if s.zk == nil {
		return
	}
	s.mu.Lock()
	s.watches = false
	s.mu.Unlock()
	s.zk.Close()
}

// commandError is the error message and exit code of a failed shell command.
type commandError struct {
	text string
	code int
}

func (e *commandError) Error() string { return e.text }

func errorf(format string, args ...any) error {
	return &commandError{text: fmt.Sprintf(format, args...), code: exitFailed}
}

// execute runs one command, prints its error if it fails, and records its exit code.
func (s *shell) execute(ctx context.Context, words []string) {
	previous := s.code
	s.code = 0
	err := s.run(ctx, words)
	switch {
	case s.ended: // quit keeps the exit code of the previous command.
		s.code = previous
	case err != nil:
		s.fail(err)
	}
}

func (s *shell) run(ctx context.Context, words []string) error {
	if words[0] == "help" {
		printCommands(s.io.Out)
		return nil
	}
	c, ok := commands()[words[0]]
	if !ok {
		s.warn("ZooKeeper -server host:port [-zk-tls-config-file <file>] cmd args")
		printCommands(s.io.Err)
		return &commandError{"Command not found: Command not found " + words[0], exitUnknownCommand}
	}
	if (c.local == nil || words[0] == "version") && s.zk != nil && s.zk.State() > client.Connected {
		s.print("Not connected\n")
		s.code = exitFailed
		return nil
	}
	a, err := parseArguments(c, words[0], words[1:])
	if err != nil {
		return err
	}
	if c.local != nil {
		return c.local(s, ctx, a)
	}
	if c.watched && len(a.args) > 1 {
		s.warn("'%s path [watch]' has been deprecated. Please use '%[1]s %s' instead.",
			words[0], strings.Replace(c.usage, "[-s] [-w] [-R]", "[-w]", 1))
		a.flags['w'] = ""
	}
	if s.zk == nil {
		if err := s.connect(ctx, s.server); err != nil {
			return err
		}
	}
	if s.flags.output == "json" && !c.json {
		return errorf("--output json is for ls, get and stat, not for %s", words[0])
	}
	return c.run(s, ctx, a)
}

// dialogue reads commands until the input ends.
func (s *shell) dialogue(ctx context.Context, interrupt func()) {
	s.print("Welcome to ZooKeeper!\n")
	editor, restore := newLineEditor(s, interrupt)
	defer restore()
	if editor == nil {
		s.print("JLine support is disabled\n")
	} else {
		s.print("Type help for the commands, Tab to complete a path, quit to leave.\n")
	}
	if s.zk == nil {
		if err := s.connect(ctx, s.server); err != nil {
			s.fail(err)
			return
		}
	}
	lines := make(chan string)
	ready := make(chan struct{}, 1)
	gone := make(chan struct{})
	defer close(gone)
	go func() {
		defer close(lines)
		next := func() (string, error) { return editor.read(s.prompt()) }
		if editor == nil {
			in := bufio.NewReader(s.io.In)
			next = func() (string, error) { return readLine(in) }
		}
		for {
			line, err := next()
			if err != nil {
				return
			}
			select {
			case lines <- line:
			case <-gone:
				return
			}
			// Wait until the command has finished, because the next prompt shows the resulting
			// connection state.
			select {
			case <-ready:
			case <-gone:
				return
			}
		}
	}()
	for !s.ended {
		select {
		case <-ctx.Done():
			return
		case line, ok := <-lines:
			if !ok {
				return
			}
			s.line(ctx, line)
			ready <- struct{}{}
		}
	}
}

// readLine reads a line without its line ending. The last line of the input may be unterminated.
func readLine(in *bufio.Reader) (string, error) {
	line, err := in.ReadString('\n')
	if err == io.EOF && line != "" {
		err = nil
	}
	return strings.TrimRight(line, "\r\n"), err
}

func (s *shell) prompt() string {
	state := client.Connecting
	if s.zk != nil {
		state = s.zk.State()
	}
	return fmt.Sprintf("[zk: %s(%s) %d] ", s.server, state, len(s.history))
}

// line runs one line of interactive input, and adds it to the history.
func (s *shell) line(ctx context.Context, line string) {
	words := splitWords(line)
	if len(words) == 0 {
		return
	}
	s.history = append(s.history, line)
	s.execute(ctx, words)
}

// wordPattern matches one argument: either quoted text, or text without spaces.
var wordPattern = regexp.MustCompile(`\s*([^"'\s]\S*|"[^"]*"|'[^']*')\s*`)

func splitWords(line string) (words []string) {
	for _, m := range wordPattern.FindAllStringSubmatch(line, -1) {
		w := m[1]
		if len(w) > 1 && (w[0] == '"' || w[0] == '\'') && w[len(w)-1] == w[0] {
			w = w[1 : len(w)-1]
		}
		words = append(words, w)
	}
	return words
}

func printCommands(w io.Writer) {
	for _, name := range slices.Sorted(maps.Keys(commands())) {
		fmt.Fprintf(w, "\t%s %s\n", name, commands()[name].usage)
	}
}

// connectionHint returns advice for the user when the shell is not connected.
func (s *shell) connectionHint() string {
	var tcp *net.OpError
	if err := s.zk.Failure(); err != nil && !(errors.As(err, &tcp) && tcp.Op == "dial") {
		return "Cannot connect to " + s.server + ": " + err.Error()
	}
	return fmt.Sprintf("No ZooKeeper server answers at %s. Start it (%s FILE), or correct the address.",
		s.server, tool.ScriptPath("zookeeper-server-start.sh"))
}
