package tool

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"gregor/internal/base/words"
)

// Advice names commands and files that exist: a checkout has Kafka's scripts in bin/, a package may have them beside the
// program, and some users have only the program.

// ScriptPath is what to type here for one of Kafka's scripts: its path, or the program with the script's name. It is quoted.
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

// ProgramPath is what to type here for gregor itself. It is quoted.
func ProgramPath() string {
	program, err := ThisProgram()
	found, _ := exec.LookPath("gregor")
	script, _ := installed("bin", "gregor") // of a checkout
	if err != nil || SameFile(found, program) || SameFile(found, script) {
		return "gregor"
	}
	return programWord(program)
}

func programWord(file string) string {
	file = FromHere(file)
	if strings.Contains(file, "=") && filepath.IsLocal(file) { // a shell would take it for an assignment
		file = "." + string(filepath.Separator) + file
	}
	return words.Command(file)
}

// NoSuchFile says that a properties file is missing, and which one is there to begin with.
func NoSuchFile(file, sample string) string {
	text := file + ": no such file"
	if sample, ok := installed("config", sample); ok {
		text += "; " + FromHere(sample) + " is a sample"
	}
	return text
}

// installed finds a file in a directory beside that of the program.
func installed(dir, name string) (string, bool) {
	program, err := ThisProgram()
	file := filepath.Join(filepath.Dir(program), "..", dir, name)
	return file, err == nil && isFile(file)
}

// scriptOfSystem is the name that one of Kafka's scripts has on this system.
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

// FromHere shortens a path below the working directory.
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

// ThisProgram is the file that this process runs.
func ThisProgram() (string, error) {
	file, err := os.Executable()
	if err != nil {
		return "", err
	}
	if resolved, err := filepath.EvalSymlinks(file); err == nil {
		return resolved, nil
	}
	return file, nil // replaced by a new build at this moment
}

func SameFile(a, b string) bool {
	if a == b {
		return true
	}
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}
