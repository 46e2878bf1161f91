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
			continue // ended, or a thread of the kernel
		}
		proc := filepath.Dir(file)
		pid, err := strconv.Atoi(filepath.Base(proc))
		if err != nil {
			continue
		}
		dir, _ := os.Readlink(filepath.Join(proc, "cwd"))
		program, _ := os.Readlink(filepath.Join(proc, "exe"))
		all = append(all, Running{
			Pid:     pid,
			Args:    strings.Split(strings.TrimRight(string(text), "\x00"), "\x00"),
			Dir:     dir,
			Program: strings.TrimSuffix(program, " (deleted)"), // the program was built anew since the process started
		})
	}
	return all, nil
}

// hasEnded is also true of a zombie, once its other threads have gone: they keep its files open.
func hasEnded(pid int) bool {
	status, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "status"))
	return err != nil || strings.Contains(string(status), "\nState:\tZ") && strings.Contains(string(status), "\nThreads:\t1\n")
}
