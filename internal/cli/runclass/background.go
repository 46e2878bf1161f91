package runclass

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"gregor/internal/cli/tool"
)

// startInBackground starts a tool in a separate process, and does not wait for it. As with Kafka's
// script, the tool writes to a .out file, which replaces that of an earlier run.
func (c call) startInBackground() error {
	program, err := tool.ThisProgram()
	if err != nil {
		return err
	}
	out, err := createOutput(cmp.Or(c.name, c.command) + ".out")
	if err != nil {
		return fmt.Errorf("%w; the tool's output goes there: set LOG_DIR to a directory that this user may write to", err)
	}
	defer out.Close()
	cmd := &exec.Cmd{Path: program, Args: c.argv(), Stdout: out, Stderr: out, SysProcAttr: detached()}
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}

func createOutput(name string) (*os.File, error) {
	dir := cmp.Or(os.Getenv("LOG_DIR"), "logs")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return os.Create(filepath.Join(dir, name))
}
