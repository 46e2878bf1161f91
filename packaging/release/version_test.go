package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const versionFile = "internal/base/buildinfo/VERSION"

func sh(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.Command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// enterRepository changes to a new repository with one commit, which contains the scripts under
// test and the release number 0.4.0.
func enterRepository(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("ROOT", root)
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Chdir(t.TempDir())
	sh(t, `mkdir -p cmd/gregor packaging internal/base/buildinfo
		cp "$ROOT/cmd/gregor/version.sh" cmd/gregor
		cp "$ROOT/packaging/from-tag" packaging
		printf 'dist:\n\tmkdir -p build/dist; cmd/gregor/version.sh --long >build/dist/long\n' >Makefile
		git init -q; git config user.name test; git config user.email test@example.org
		`+commitNumber("0.4.0"))
}

func commitNumber(number string) string {
	return "echo " + number + " >" + versionFile + "; git add .; git commit -q --allow-empty -m change"
}

func TestEachBuildSortsAboveThePreviousOne(t *testing.T) {
	enterRepository(t)
	linux := "0.0.0+1739.g988d746" // the version that the deb and rpm of release 0.3.0 have
	for _, step := range []struct{ script, wantImage string }{
		{"true", `0.4.0_1.g\w{7}`},
		{commitNumber("0.4.0"), `0.4.0_2.g\w{7}`},
		{strings.Repeat(commitNumber("0.4.0")+"\n", 8), `0.4.0_10.g\w{7}`},
		{commitNumber("0.4.0") + "; git tag -am release v0.4.0", `0.4.0`},
		{commitNumber("0.4.0"), `0.4.0_12.g\w{7}`},
		{commitNumber("0.4.1-rc.1") + "; git tag v0.4.1-rc.1", `0.4.1-rc.1`},
		{commitNumber("0.4.1") + "; git tag v9.0.0", `0.4.1_14.g\w{7}`},
		{commitNumber("0.10.0") + "; git tag v0.10.0; echo >>Makefile", `0.10.0_15.g\w{7}.dirty`},
	} {
		sh(t, step.script)
		v, err := readVersions()
		if err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile("^gregor:" + step.wantImage + "$").MatchString(v.imageName()) {
			t.Errorf("got the image %s, want the tag %s", v.imageName(), step.wantImage)
		}
		t.Setenv("OLD", linux)
		t.Setenv("NEW", v.linuxVersion())
		for program, isUpgrade := range map[string]string{
			"dpkg": `dpkg --compare-versions "$OLD" lt "$NEW"`,
			"rpm":  `test "$(rpm --eval "%{lua:print(rpm.vercmp('$OLD', '$NEW'))}")" = -1`,
		} {
			t.Run(program+" to "+v.linuxVersion(), func(t *testing.T) { sh(t, isUpgrade) })
		}
		linux = v.linuxVersion()
	}
}

func TestSourcesWithoutGitKnowTheirNumber(t *testing.T) {
	enterRepository(t)
	if got, want := sh(t, "rm -rf .git; cmd/gregor/version.sh"), "0.4.0 unknown"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReleaseNeedsAMatchingTagAndTheWholeHistory(t *testing.T) {
	enterRepository(t)
	sh(t, commitNumber("0.4.0")+"; git tag v0.4.0; git tag v0.5.0; echo 0.5.0 >"+versionFile)
	for script, want := range map[string]string{
		"packaging/from-tag v0.4.0; cat build/release/v0.4.0/long":                  "0.4.0+2.g",
		"! packaging/from-tag v0.5.0":                                               "contains '0.4.0', want '0.5.0'",
		`git clone -q --depth 1 "file://$PWD" c; cd c; ! packaging/from-tag v0.4.0`: "git fetch --unshallow",
	} {
		if got := sh(t, script); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q in it", script, got, want)
		}
	}
}
