package main

import (
	"cmp"
	"fmt"
	"maps"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gregor/test/kit/declarations"
)

// selection maps the directory of a package to the sorted names of some of its tests.
type selection map[string][]string

// namedTests returns the tests that PACKAGE:REGEX names. PACKAGE alone names all its tests.
func namedTests(only string) (selection, error) {
	dir, pattern, _ := strings.Cut(only, ":")
	dir = path.Clean(filepath.ToSlash(dir))
	matcher, err := regexp.Compile("^(?:" + cmp.Or(pattern, ".*") + ")$")
	if err != nil {
		return nil, err
	}
	all, err := declarations.Read(dir)
	if err != nil {
		return nil, err
	}
	names := slices.DeleteFunc(declarations.Tests(all), func(name string) bool { return !matcher.MatchString(name) })
	if len(names) == 0 {
		return nil, fmt.Errorf("the directory %s has no test whose whole name matches %q", dir, pattern)
	}
	return selection{dir: names}, nil
}

// changedTests returns the tests that are new or changed since a commit.
func changedTests(since string) (selection, error) {
	since = cmp.Or(since, mergeBase())
	tracked, err := git("diff", "--name-only", "--no-renames", "-z", since, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := git("ls-files", "--others", "--exclude-standard", "-z")
	if err != nil {
		return nil, err
	}
	files := map[string][]string{} // the changed test files of each directory
	hasNewData := map[string]bool{}
	for file := range strings.SplitSeq(tracked+untracked, "\x00") {
		if dir, _, found := strings.Cut("./"+file, "/testdata/"); found {
			hasNewData[path.Clean(dir)] = true
		} else if strings.HasSuffix(file, "_test.go") {
			files[path.Dir(file)] = append(files[path.Dir(file)], file)
		}
	}
	chosen := selection{}
	for _, dir := range slices.Concat(slices.Collect(maps.Keys(files)), slices.Collect(maps.Keys(hasNewData))) {
		all, err := declarations.Read(dir)
		if err != nil {
			return nil, err
		}
		changed := changedNames(all, files[dir], since)
		names := declarations.TestsThatUse(all, changed)
		// A helper that no test names, such as a method behind an interface, may concern any test.
		if hasNewData[dir] || changed["TestMain"] || changed["init"] || len(changed) > 0 && len(names) == 0 {
			names = declarations.Tests(all)
		}
		if len(names) > 0 {
			chosen[dir] = names
		}
	}
	return chosen, nil
}

// changedNames returns the names that the given files now declare with other code than any of them
// did in a commit. So a declaration that has only moved to another file has not changed.
func changedNames(now []declarations.Declaration, files []string, since string) map[string]bool {
	existed := map[string]bool{}
	for _, file := range files {
		// A file that the commit does not have, or has with a syntax error, declared nothing.
		source, _ := git("show", since+":"+file)
		before, _ := declarations.Parse(file, []byte(source))
		for _, d := range before {
			existed[d.Code] = true
		}
	}
	changed := map[string]bool{}
	for _, d := range now {
		if slices.Contains(files, d.File) && !existed[d.Code] {
			d.AddNamesTo(changed)
		}
	}
	return changed
}

// mergeBase returns the commit at which HEAD has left its upstream branch or origin/main, or HEAD.
func mergeBase() string {
	for _, branch := range []string{"@{upstream}", "origin/main"} {
		if commit, err := git("merge-base", "HEAD", branch); err == nil {
			return strings.TrimSpace(commit)
		}
	}
	return "HEAD"
}

func git(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, &stderr)
	}
	return string(out), nil
}
