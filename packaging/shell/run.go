package main

import (
	"context"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/term"
	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"
)

// runScript runs a shell script. Unlike other shells, it reacts to SIGTERM by interrupting its
// child processes and waiting for them. So a broker that the script started shuts down cleanly when
// the container stops.
func runScript(name, text string, params []string) error {
	script, err := syntax.NewParser().Parse(strings.NewReader(text), name)
	if err != nil {
		return err
	}
	signals := []os.Signal{syscall.SIGTERM}
	// Forward SIGINT only if there is no terminal. A terminal sends Ctrl-C to the child processes
	// itself, and a second signal would make a broker exit without a clean shutdown.
	if !term.IsTerminal(0) {
		signals = append(signals, os.Interrupt)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	p := &processes{last: finalExec(script)}
	runner, err := p.newRunner(params)
	if err != nil {
		return err
	}
	err = runner.Run(ctx, script)
	if ctx.Err() == nil {
		return err
	}
	p.running.Lock()
	defer p.running.Unlock()
	return interp.ExitStatus(128 + syscall.SIGTERM)
}

// processes starts the programs of a script.
type processes struct {
	last    syntax.Pos   // the position of the exec that replaces the shell, if any
	running sync.RWMutex // held for reading while a program runs
}

func (p *processes) newRunner(params []string) (*interp.Runner, error) {
	return interp.New(interp.StdIO(os.Stdin, os.Stdout, os.Stderr), interp.Params(params...), interp.OpenHandler(open),
		interp.ExecHandlers(func(interp.ExecHandlerFunc) interp.ExecHandlerFunc { return p.run }))
}

func (p *processes) run(ctx context.Context, args []string) error {
	if h := interp.HandlerCtx(ctx); p.last.IsValid() && h.Pos == p.last {
		replaceShell(h, args)
	}
	p.running.RLock()
	defer p.running.RUnlock()
	const killAfter = 24 * time.Hour // the container runtime decides when to kill
	return interp.DefaultExecHandler(killAfter)(ctx, args)
}

// finalExec returns the position of an exec that ends the script. It returns no position if the
// script may have background jobs: they run inside the interpreter's process, which therefore must
// not be replaced.
func finalExec(script *syntax.File) (at syntax.Pos) {
	if n := len(script.Stmts); n > 0 {
		if call, ok := script.Stmts[n-1].Cmd.(*syntax.CallExpr); ok && len(call.Args) > 1 && call.Args[0].Lit() == "exec" {
			at = call.Args[0].Pos()
		}
	}
	syntax.Walk(script, func(node syntax.Node) bool {
		if s, ok := node.(*syntax.Stmt); ok && s.Background {
			at = syntax.Pos{}
		}
		return true
	})
	return at
}

// replaceShell replaces the shell's process with a program. If it cannot, it returns, and the
// caller starts the program as a child, which also reports any error.
func replaceShell(h interp.HandlerContext, args []string) {
	path, err := interp.LookPathDir(h.Dir, h.Env, args[0])
	if err != nil || h.Stdin != os.Stdin || h.Stdout != os.Stdout || h.Stderr != os.Stderr || os.Chdir(h.Dir) != nil {
		return
	}
	var env []string
	seen := map[string]bool{}
	// A variable that is set in several scopes is yielded several times.
	for name := range h.Env.Each {
		if v := h.Env.Get(name); v.Exported && v.IsSet() && !seen[name] {
			env, seen[name] = append(env, name+"="+v.String()), true
		}
	}
	_ = syscall.Exec(path, args, env)
}

// open opens a file for a redirection. It supports bash's /dev/tcp/HOST/PORT, which health checks
// use to probe a port.
func open(ctx context.Context, path string, flag int, mode os.FileMode) (io.ReadWriteCloser, error) {
	address, ok := strings.CutPrefix(path, "/dev/tcp/")
	if !ok {
		return interp.DefaultOpenHandler()(ctx, path, flag, mode)
	}
	host, port, _ := strings.Cut(address, "/")
	c, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return c, nil
}
