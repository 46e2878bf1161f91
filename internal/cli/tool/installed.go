package tool

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"gregor/internal/base/words"
)

// Messages should name commands and files that exist on the user's machine. A source checkout has
// Kafka's scripts in bin/, a package may install them next to the executable, and some users have
// only the executable.

// ScriptPath returns the shell-quoted command that runs one of Kafka's scripts in this
// installation: the script itself, or gregor followed by the script's name.
func ScriptPath(script string) string {
	program, err := ThisProgram()
	if err != nil {
		return script
	}
	if found, err := exec.LookPath(script); err == nil && SameFile(found, program) {
		return script
	}
	if file, ok := installedScript(script); ok {
		return programWord(file)
	}
	return ProgramPath() + " " + strings.TrimSuffix(script, ".sh")
}

// ProgramPath returns the shell-quoted command that runs this gregor executable.
func ProgramPath() string {
	program, err := ThisProgram()
	found, _ := exec.LookPath("gregor")
	script, _ := installed("bin", "gregor") // the wrapper script in a source checkout
	if err != nil || SameFile(found, program) || SameFile(found, script) {
		return "gregor"
	}
	return programWord(program)
}

func programWord(file string) string {
	file = FromHere(file)
	if strings.Contains(file, "=") && filepath.IsLocal(file) { // A shell would parse a=b as an assignment.
		file = "." + string(filepath.Separator) + file
	}
	return words.Command(file)
}

// NoSuchFile returns the message for a missing properties file. It points to the sample file if
// that is installed.
func NoSuchFile(file, sample string) string {
	text := file + ": no such file"
	if sample, ok := installed("config", sample); ok {
		text += "; " + FromHere(sample) + " is a sample"
	}
	return text
}

// installed returns the path ../dir/name, relative to the executable's directory, and whether that
// file exists.
func installed(dir, name string) (string, bool) {
	program, err := ThisProgram()
	file := filepath.Join(filepath.Dir(program), "..", dir, name)
	return file, err == nil && isFile(file)
}

// scriptOfSystem returns the name that one of Kafka's scripts has on this system.
func scriptOfSystem(name string) string {
	if runtime.GOOS == "windows" {
		return strings.TrimSuffix(name, ".sh") + ".bat"
	}
	return name
}

func installedScript(name string) (string, bool) {
	name = scriptOfSystem(name)
	if file, ok := installed(filepath.Join("bin", "windows"), name); ok {
		return file, true
	}
	if file, ok := installed("bin", name); ok {
		return file, true
	}
	program, err := ThisProgram()
	file := filepath.Join(filepath.Dir(program), name)
	return file, err == nil && isFile(file)
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// FromHere returns path relative to the working directory if it is inside that directory, and
// otherwise unchanged.
func FromHere(path string) string {
	dir, err := os.Getwd()
	if err != nil {
		return path
	}
	short, err := filepath.Rel(dir, path)
	if err != nil || short == ".." || strings.HasPrefix(short, ".."+string(filepath.Separator)) {
		return path
	}
	if !strings.ContainsRune(short, filepath.Separator) { // a shell would look for a bare name in PATH
		short = "." + string(filepath.Separator) + short
	}
	return words.Path(short)
}

// ThisProgram returns the path of this process's executable, with symbolic links resolved.
func ThisProgram() (string, error) {
	file, err := os.Executable()
	if err != nil {
		return "", err
	}
	if resolved, err := filepath.EvalSymlinks(file); err == nil {
		return resolved, nil
	}
	// Fall back to the unresolved path. The executable can be missing for a moment while a new
	// build replaces it.
	return file, nil
}

func SameFile(a, b string) bool {
	if a == b {
		return true
	}
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}

// MayExist is like vfs.Exists, but also returns true for a path that this user may not access.
func MayExist(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
