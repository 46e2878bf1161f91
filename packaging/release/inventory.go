package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// module is a third-party Go module that is linked into a program.
type module struct{ path, version, dir string }

const standardLibrary = "stdlib"

// modules returns the modules that are linked into the program.
func modules(p program) ([]module, error) {
	goroot, err := output(nil, goCommand(), "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	info, err := buildinfo.Read(bytes.NewReader(p))
	if err != nil {
		return nil, err
	}
	all := []module{{standardLibrary, strings.TrimPrefix(info.GoVersion, "go"), goroot}}
	list := []string{goCommand(), "list", "-m", "-f", "{{.Dir}}"}
	for _, m := range info.Deps {
		list = append(list, m.Path)
	}
	dirs, err := output([]string{"GOWORK=off"}, list...)
	if err != nil {
		return nil, err
	}
	for i, dir := range strings.Split(dirs, "\n") {
		all = append(all, module{info.Deps[i].Path, info.Deps[i].Version, dir})
	}
	slices.SortFunc(all, func(a, b module) int { return strings.Compare(a.url(), b.url()) })
	return all, nil
}

func (m module) url() string {
	return "pkg:golang/" + m.path + "@" + strings.ReplaceAll(m.version, "+", "%2B")
}

// sbom lists the modules of a program, and more components, in the format CycloneDX.
func (s *source) sbom(p program, more ...cdx.Component) ([]byte, error) {
	all, err := modules(p)
	if err != nil {
		return nil, err
	}
	var components []cdx.Component
	for _, m := range all {
		components = append(components, cdx.Component{
			Type: cdx.ComponentTypeLibrary, BOMRef: m.url(), PackageURL: m.url(), Name: m.path, Version: m.version,
		})
	}
	components = append(components, more...)
	var refs []string
	for _, c := range components {
		refs = append(refs, c.BOMRef)
	}
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Timestamp: s.time.Format(time.RFC3339), Component: &cdx.Component{
		Type: cdx.ComponentTypeApplication, BOMRef: "gregor", Name: "gregor", Version: s.version, Description: description,
		Licenses:   &cdx.Licenses{{License: &cdx.License{ID: "Apache-2.0"}}},
		Properties: &[]cdx.Property{{Name: "commit", Value: s.commit}},
	}}
	bom.Components, bom.Dependencies = &components, &[]cdx.Dependency{{Ref: "gregor", Dependencies: &refs}}
	var out bytes.Buffer
	err = cdx.NewBOMEncoder(&out, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_5)
	return out.Bytes(), err
}

// thirdPartyLicenses collects the licenses and notices of all modules.
func thirdPartyLicenses(p program) (file, error) {
	all, err := modules(p)
	if err != nil {
		return file{}, err
	}
	text := []byte("This package contains the Go modules below. `go mod download PATH@VERSION` gets the source of each.\n\n")
	for _, m := range all {
		licenses, err := m.licenses()
		if err != nil {
			return file{}, err
		}
		text = append(text, licenses...)
	}
	return file{path: "THIRD_PARTY_LICENSES", mode: 0o644, data: text}, nil
}

func (m module) licenses() (text []byte, _ error) {
	isLicense := regexp.MustCompile(`(?i)^(licen[sc]e|copying|notice|patents|attrib)(-\w+)?(\.txt|\.md)?$`)
	dir := os.DirFS(m.dir)
	err := fs.WalkDir(dir, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (m.path == standardLibrary || d.Name() == "testdata"):
			return fs.SkipDir
		case d.IsDir() || !isLicense.MatchString(d.Name()):
			return nil
		}
		license, err := fs.ReadFile(dir, name)
		text = fmt.Appendf(text, "==== %s %s: %s\n\n%s\n", m.path, m.version, name, license)
		return err
	})
	if err == nil && text == nil {
		err = fmt.Errorf("%s has no license file in %s, and a package must contain it", m.path, m.dir)
	}
	return text, err
}
