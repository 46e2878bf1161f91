package namespace

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
)

// wire is a process of wirefilter, which passes packets between the tap devices of two hosts.
//
// No vde_switch is between the devices, because a switch drops packets when its short queue is
// full. Without a switch, a wire neither drops nor reorders packets.
type wire struct {
	ends    [2]*Host
	cmd     *exec.Cmd
	console io.Writer // wirefilter also ends when this pipe closes
	answers *bufio.Scanner
}

// wireMTU is the largest packet that wirefilter passes whole.
const wireMTU = 1500

// connect starts a wire between two hosts. The names of its devices begin with name.
func connect(a, b *Host, name string) (*wire, error) {
	devices := [2]string{name + "a", name + "b"}
	// The option -v ends its first plug at a colon, so that plug comes as a file with its address.
	plug, err := os.CreateTemp("", "gregor-plug-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(plug.Name())
	_, err = fmt.Fprintln(plug, "tap://"+devices[0])
	if err := errors.Join(err, plug.Close()); err != nil {
		return nil, err
	}
	w := &wire{ends: [2]*Host{a, b}, cmd: exec.Command("wirefilter", "-v", plug.Name()+":tap://"+devices[1])}
	if err := w.start(); err != nil {
		return nil, fmt.Errorf("start wirefilter, from Debian's package vde-wirefilter: %w", err)
	}
	if err := w.plugIn(devices); err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

func (w *wire) start() (err error) {
	if w.console, err = w.cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	w.cmd.Stderr = w.cmd.Stdout
	w.answers = bufio.NewScanner(out)
	return w.cmd.Start()
}

// plugIn moves the devices to the hosts.
func (w *wire) plugIn(devices [2]string) error {
	if err := w.command("delay 0"); err != nil { // wirefilter answers only after it has created the devices
		return err
	}
	for i, h := range w.ends {
		if err := ip(fmt.Sprintf("link set %s netns %d", devices[i], h.thread)); err != nil {
			return err
		}
		if err := h.do(func() error { return ip(route(devices[i], wireMTU, h.Addr, w.ends[1-i].Addr)) }); err != nil {
			return err
		}
	}
	return nil
}

// command returns when wirefilter has carried out a command of its console.
func (w *wire) command(line string) error {
	_, err := fmt.Fprintln(w.console, line)
	var said []string
	for w.answers.Scan() {
		answer := strings.TrimPrefix(w.answers.Text(), "VDEwf$ ")
		if answer == "1000 Success" {
			return nil
		}
		said = append(said, answer)
		if strings.HasPrefix(answer, "1") { // 1000 plus the number of an error
			break
		}
	}
	return errors.Join(fmt.Errorf("wirefilter did not carry out %q: %s", line, strings.Join(said, "\n")), err)
}

func (w *wire) close() {
	_ = w.cmd.Process.Kill() // the process may have ended
	_ = w.cmd.Wait()
}
