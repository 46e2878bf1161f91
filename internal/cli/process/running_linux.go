package process

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// List lists the processes of this machine.
func List() ([]Running, error) {
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		return nil, err
	}
	var all []Running
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil || len(text) == 0 {
			continue // The process has exited, or is a kernel thread.
		}
		proc := filepath.Dir(file)
		pid, err := strconv.Atoi(filepath.Base(proc))
		if err != nil {
			continue
		}
		dir, _ := os.Readlink(filepath.Join(proc, "cwd"))
		program, _ := os.Readlink(filepath.Join(proc, "exe"))
		all = append(all, Running{
			Pid:  pid,
			Args: strings.Split(strings.TrimRight(string(text), "\x00"), "\x00"),
			Dir:  dir,
			// Linux adds this suffix if the executable was replaced after the process started.
			Program: strings.TrimSuffix(program, " (deleted)"),
		})
	}
	return all, nil
}

// hasEnded reports whether a process has exited. A zombie counts only after its other threads have
// exited, because they keep its files open.
func hasEnded(pid int) bool {
	status, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "status"))
	return err != nil || strings.Contains(string(status), "\nState:\tZ") && strings.Contains(string(status), "\nThreads:\t1\n")
}
