package main

import (
	"fmt"
	"slices"
	"strings"
)

// addDesktop adds the archive for a platform of macOS or Windows, such as darwin/arm64.
func (a artifacts) addDesktop(s *source, platform string) error {
	system, arch, _ := strings.Cut(platform, "/")
	if system != "darwin" && system != "windows" || arch == "" {
		return fmt.Errorf("give darwin/ARCH or windows/ARCH, not %q", platform)
	}
	// Build without profile-guided optimization: the profile was recorded on Linux, and would add
	// minutes to each of these builds.
	gregor, err := compileGregor(system, arch, "off")
	if err != nil {
		return err
	}
	programs, suffix, pack := s.programs(gregor), ".tar.gz", tree.tarGz
	if system == "windows" {
		programs = slices.Concat(tree{{path: "bin/gregor.exe", mode: 0o755, data: gregor}}, s.files.only("bin/windows"))
		suffix, pack = ".zip", tree.zip
	}
	home, err := s.home(gregor, programs)
	if err != nil {
		return err
	}
	name := "gregor-" + s.version + "-" + system + "-" + arch
	a[name+suffix] = func() ([]byte, error) { return pack(home.under("gregor-"+s.version), s.time) }
	a[name+".cdx.json"] = func() ([]byte, error) { return s.sbom(gregor) }
	return nil
}
