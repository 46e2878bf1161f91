// Command release builds the packages of gregor. Run it in the root of a clone, as `make dist`
// does. Its output depends only on the sources, their commit and tag, and the version of Go.
// The full image also depends on Debian's packages.
package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

const description = "Apache Kafka's protocol, formats, tools and guarantees in one static binary"

func main() {
	out := flag.String("out", "build/dist", "directory for the packages")
	archs := flag.String("archs", "amd64 arm64", "architectures of Linux, separated by spaces")
	desktops := flag.String("desktops", "", "platforms of macOS and Windows, such as darwin/arm64, separated by spaces")
	images := flag.String("images", "full minimal", "container images, separated by spaces")
	profile := flag.String("pgo", "off", "profile that guides the compiler, or off")
	flag.Parse()
	if err := run(*out, *profile, strings.Fields(*archs), strings.Fields(*desktops), strings.Fields(*images)); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// artifacts maps the name of each file of a release to the function that builds it.
type artifacts map[string]func() ([]byte, error)

func run(out, profile string, archs, desktops, images []string) error {
	s, err := readSource()
	if err != nil {
		return err
	}
	all := artifacts{
		"gregor-" + s.version + "-chart.tgz":       s.chart,
		"gregor-" + s.version + "-kubernetes.yaml": s.manifests,
	}
	for _, arch := range archs {
		if err := all.add(s, arch, profile, images); err != nil {
			return fmt.Errorf("%s: %w", arch, err)
		}
	}
	for _, platform := range desktops {
		if err := all.addDesktop(s, platform); err != nil {
			return fmt.Errorf("%s: %w", platform, err)
		}
	}
	return all.write(out)
}

func (a artifacts) add(s *source, arch, profile string, images []string) error {
	gregor, err := compileGregor("linux", arch, profile)
	if err != nil {
		return err
	}
	home, err := s.home(gregor, s.programs(gregor))
	if err != nil {
		return err
	}
	name := "gregor-" + s.version + "-linux-" + arch
	a[name+".tar.gz"] = func() ([]byte, error) { return home.under("gregor-" + s.version).tarGz(s.time) }
	a[name+".deb"] = func() ([]byte, error) { return s.linuxPackage("deb", arch, home) }
	a[name+".rpm"] = func() ([]byte, error) { return s.linuxPackage("rpm", arch, home) }
	a[name+".cdx.json"] = func() ([]byte, error) { return s.sbom(gregor) }
	return a.addImages(s, arch, gregor, images)
}

// write writes the artifacts to dir, followed by their checksums.
func (a artifacts) write(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(a))
	sums := make([]string, len(names))
	var group errgroup.Group
	for i, name := range names {
		group.Go(func() error {
			data, err := a[name]()
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			sums[i] = fmt.Sprintf("%x  %s\n", sha256.Sum256(data), name)
			return os.WriteFile(filepath.Join(dir, name), data, 0o644)
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	fmt.Printf("%s has:\n  %s\n  SHA256SUMS\n", dir, strings.Join(names, "\n  "))
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), []byte(strings.Join(sums, "")), 0o644)
}
