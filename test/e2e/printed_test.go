package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/words"
	"gregor/test/kit"
)

// terminal is a working directory in which a user pastes commands.
type terminal struct {
	t   *testing.T
	dir string
	bin string // a directory outside PATH that contains only the gregor binary
}

func newTerminal(t *testing.T) terminal {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our commands, in sh")
	}
	u := terminal{t, t.TempDir(), filepath.Join(t.TempDir(), "ann's bin")}
	u.run(words.Command("mkdir", u.bin) + " && " + words.Command("cp", kit.Binary(t), u.bin+"/gregor"))
	return u
}

func (u terminal) gregor(args ...string) string {
	return words.Command(append([]string{u.bin + "/gregor"}, args...)...)
}

func (u terminal) shell(command string) *exec.Cmd {
	cmd := kit.Shell(u.t, command)
	cmd.Dir = u.dir
	cmd.Env = append(cmd.Environ(), "GREGOR_PROFILES_FILE="+filepath.Join(u.bin, "profiles.json"))
	return cmd
}

func (u terminal) run(command string) string {
	u.t.Helper()
	out, err := u.shell(command).CombinedOutput()
	if err != nil {
		u.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

func (u terminal) start(command, ready string) *kit.Process {
	u.t.Helper()
	p := kit.StartProcess(u.t, u.shell("exec "+command))
	kit.AwaitText(u.t, p.Out.String, ready)
	return p
}

// follow runs the commands that a tool has suggested in its output, which are the indented lines.
// The want argument is the expected number of commands.
func (u terminal) follow(output string, want int) {
	u.t.Helper()
	commands := regexp.MustCompile(`(?m)^  \S.*`).FindAllString(output, -1)
	if len(commands) != want {
		u.t.Fatalf("want %d commands in:\n%s", want, output)
	}
	for _, command := range commands {
		if strings.Contains(command, "server-start") {
			u.start(command, "[node] started")
		} else {
			u.run(command)
		}
	}
}

func (u terminal) after(output, lead string) string {
	u.t.Helper()
	_, rest, found := strings.Cut(output, lead)
	if !found {
		u.t.Fatalf("want %q in:\n%s", lead, output)
	}
	command, _, _ := strings.Cut(rest, "\n")
	return command
}

func TestTheCommandsOfSecureCanBePasted(t *testing.T) {
	u := newTerminal(t)
	secure := u.gregor("secure", "--dir="+kit.OddName)
	made := u.run(secure + " " + words.Command("--data="+kit.OddName+"data", "--port", fmt.Sprint(kit.FreePorts(t, 6))))
	formatArgs := words.Command("./" + kit.OddName + "/format.args")
	u.run(`printf '\r\n\n' >>` + formatArgs)
	u.follow(made, 4)
	u.run("rm " + formatArgs)
	u.follow(u.run(secure+" --add-node localhost"), 1)
	u.follow(u.run(secure+" --add-client ann"), 2)
	u.run(u.after(made, "Before that, run: "))
}

func TestTheCommandsOfSecureWorkInACopyOfItsFolder(t *testing.T) {
	u := newTerminal(t)
	made := u.run("mkdir a && cd a && " + u.gregor("secure", "--port", fmt.Sprint(kit.FreePorts(t, 3))))
	u.run("cp -R a b && cd b && " + u.gregor("storage", "format", "--config", "secure/node-1.properties", "@secure/format.args"))
	u.run("test ! -e a/data && cp -R b c")
	u.dir = filepath.Join(u.dir, "c")
	u.follow(made[strings.Index(made, "@secure/format.args"):], 3)
	u.run("test -e data/node-1/__cluster_metadata-0 && test ! -e ../b/data/node-1/__cluster_metadata-0/00000000000000000000.log")
}

func TestTheCommandsOfUpCanBePasted(t *testing.T) {
	u := newTerminal(t)
	command := u.gregor("up", "--secure", "--tiered", "--brokers=3", "--port=0", "--data="+kit.OddName)
	up := u.start(command, "Ctrl-C ends")
	defer interrupt(t, up, 20*time.Second)
	u.follow(strings.Replace(up.Out.String(), "--create", "--create --config remote.storage.enable=true", 1), 6)
	stop := kit.ShellWords(t, u.after(up.Out.String(), "take over: "))
	if want := []string{"SIGNAL=KILL", u.bin + "/gregor", "kafka-server-stop",
		"--config=./" + kit.OddName + "/secure/node-2.properties"}; !slices.Equal(stop, want) {
		t.Errorf("the command that kills a broker is %q, want %q", stop, want)
	}
	u.run(fmt.Sprintf("kill -9 $(pgrep -P %d -f node-2.properties)", up.Cmd.Process.Pid))
	restart := kit.AwaitMatch(t, up.Out.String, `To restart it: (.*)\n`)[1]
	u.start(restart, "[node] started")
}

func TestTheShortCommandsOfUpGoToItsBroker(t *testing.T) {
	u := newTerminal(t)
	up := u.start(u.gregor("up", "--port=0"), "Ctrl-C ends")
	defer interrupt(t, up, 20*time.Second)
	commands := regexp.MustCompile(`(?m)^  .* (produce|consume) hello.*`).FindAllString(up.Out.String(), -1)
	out := u.run("export GREGOR_BOOTSTRAP_SERVER=nonsense; " + strings.Join(commands, " && "))
	if !strings.Contains(out, "hello again\n") {
		t.Errorf("%q printed %q, want the record", commands, out)
	}
}

func TestAdviceWithANameCanBePasted(t *testing.T) {
	u := newTerminal(t)
	up := u.start(u.gregor("up", "--port=0", "--data="+kit.OddName), "Ctrl-C ends")
	addr := kit.AwaitMatch(t, up.Out.String, `listens at (localhost:\d+)`)[1]
	const group = `-ann's "group" $HOME *`
	refusal := u.run("! " + u.gregor("console-share-consumer", "--bootstrap-server", addr, "--topic", "t", "--group="+group,
		"--command-property", "isolation.level=read_committed"))
	advice := strings.NewReplacer("HOST:PORT", addr, "KEY=VALUE", "isolation.level=read_committed").
		Replace(u.after(refusal, "whole group: "))
	if out := u.run("PATH=" + words.Command(u.bin) + ":$PATH; " + advice); !strings.Contains(out, group) {
		t.Errorf("%s has not changed the group: %s", advice, out)
	}
	if entries, err := os.ReadDir(u.dir); err != nil || len(entries) != 1 || !exists(filepath.Join(u.dir, kit.OddName, "meta.properties")) {
		t.Errorf("the data is not only in its directory: %v, %v", entries, err)
	}
}
