//go:build !windows

package process

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"gregor/internal/cli/tool"
)

// readyTimeout is how long StartDaemon waits for the server to become ready. It cannot wait
// forever, because the first nodes of a new cluster need nodes that are started later.
const readyTimeout = 10 * time.Second

// StartDaemon runs a server command of this program in the background, in a new session, and
// returns an exit code. It returns when the server is ready or has exited, and at the latest after
// readyTimeout. The server's output goes to a file in $LOG_DIR.
func StartDaemon(ctx context.Context, command string, name LogName, args []string, io tool.IO) int {
	return startDaemon(ctx, command, name, args, io, readyTimeout)
}

func startDaemon(ctx context.Context, command string, name LogName, args []string, io tool.IO, timeout time.Duration) int {
	fail := func(err error) int {
		fmt.Fprintf(io.Err, "%s: %v\n", command, err)
		return 1
	}
	dir := cmp.Or(os.Getenv("LOG_DIR"), "logs")
	path := filepath.Join(dir, name.file())
	var out *os.File
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		out, err = openLog(path)
	}
	if err != nil {
		return fail(fmt.Errorf("%w; the server's output goes there: set LOG_DIR to a directory that this user may write to", err))
	}
	defer out.Close()
	if err := linkNewest(dir, name); err != nil {
		fmt.Fprintf(io.Err, "%s: the log is in %s, and %s.out does not lead there: %v\n", command, path, name.Program, err)
	}
	from, _ := out.Seek(0, 2)
	self, err := tool.ThisProgram()
	if err != nil {
		return fail(err)
	}
	ready, told, err := os.Pipe()
	if err != nil {
		return fail(err)
	}
	defer ready.Close()
	rest := slices.DeleteFunc(slices.Clone(args), func(a string) bool { return a == "-daemon" || a == "--daemon" })
	cmd := exec.Command(self, append([]string{command}, rest...)...)
	// Set argv[0] to gregor. If it were the name of a Kafka script, the child would choose its
	// command by that name, and not by the first argument.
	cmd.Args[0] = filepath.Join(filepath.Dir(self), "gregor")
	cmd.Stdout, cmd.Stderr = out, out
	cmd.ExtraFiles = []*os.File{told}
	cmd.Env = append(os.Environ(), readyEnv+"=3", logFileEnv+"="+path)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		_ = told.Close()
		return fail(err)
	}
	// Close the parent's copy of the write end, so that the read below returns if the child exits.
	_ = told.Close()
	stop := context.AfterFunc(ctx, func() { _ = ready.Close() })
	defer stop()
	_ = ready.SetReadDeadline(time.Now().Add(timeout))
	line, err := bufio.NewReader(ready).ReadString('\n')
	late := errors.Is(err, os.ErrDeadlineExceeded)
	if late {
		fmt.Fprintf(io.Err, "%s: it is not ready yet, and continues in the background as process %d; see %s for what it waits for\n",
			command, cmd.Process.Pid, path)
	}
	if line == "ready\n" || late || ctx.Err() != nil {
		_ = cmd.Process.Release()
		return 0
	}
	_ = cmd.Wait()
	fmt.Fprintf(io.Err, "%s: the server has ended. The end of %s:\n", command, path)
	if text, err := os.ReadFile(path); err == nil {
		if int(from) > len(text) { // The log file was rotated.
			from = 0
		}
		_, _ = io.Err.Write(text[from:])
	}
	return 1
}
