package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

const debianScript = "packaging/image/debian"

// debianLayer is the part of the image that comes from Debian.
type debianLayer struct {
	archive  []byte // a compressed tar archive
	release  string // such as 13.1
	packages []debianPackage
}

// debianPackage contains the fields of one package in dpkg's status file.
type debianPackage map[string]string

// debian returns the layer from the cache, or builds it.
//
// The versions are not pinned, because Debian's mirrors drop a package when its fix comes out.
// Instead the cache has a layer for the week of each commit. So a commit builds the same image
// again, and a new release lacks at most a week of fixes.
func (s *source) debian(arch string) (*debianLayer, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	recipe, err := os.ReadFile(debianScript)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(fmt.Append(recipe, os.Getenv("DEBIAN_MIRROR"), os.Getenv("DEBIAN_SECURITY_MIRROR")))
	year, week := s.time.ISOWeek()
	path := filepath.Join(cache, "gregor", "image", fmt.Sprintf("debian-%s-%d-%02d-%x.tar.gz", arch, year, week, sum[:6]))
	if _, err := os.Stat(path); err != nil {
		if err := buildDebian(arch, path); err != nil {
			return nil, err
		}
	}
	layer, err := readDebian(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w; delete this file, and build again", path, err)
	}
	return layer, nil
}

func buildDebian(arch, path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	out, err := os.CreateTemp(filepath.Dir(path), "partial-")
	if err != nil {
		return err
	}
	defer os.Remove(out.Name())
	cmd := exec.Command(debianScript, arch)
	cmd.Stdout, cmd.Stderr = out, os.Stderr
	if err := errors.Join(cmd.Run(), out.Sync(), out.Close()); err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	return os.Rename(out.Name(), path)
}

func readDebian(path string) (*debianLayer, error) {
	archive, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	files, err := unpack(archive)
	if err != nil {
		return nil, err
	}
	layer := &debianLayer{archive: archive, release: strings.TrimSpace(string(files["./etc/debian_version"]))}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(string(files["./var/lib/dpkg/status"])), "\n\n") {
		p := debianPackage{}
		for line := range strings.Lines(paragraph) {
			field, value, _ := strings.Cut(line, ":")
			p[field] = strings.TrimSpace(value)
		}
		layer.packages = append(layer.packages, p)
	}
	return layer, nil
}

// unpack returns the contents of the files in a compressed tar archive.
func unpack(archive []byte) (map[string][]byte, error) {
	plain, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	entries := tar.NewReader(plain)
	for {
		header, err := entries.Next()
		if err == io.EOF {
			_, err = io.Copy(io.Discard, plain) // verifies the checksum
			return files, err
		}
		if err != nil {
			return nil, err
		}
		if files[header.Name], err = io.ReadAll(entries); err != nil {
			return nil, err
		}
	}
}

// source returns the source package. The field has the form "NAME (VERSION)", and omits what equals
// the binary package.
func (p debianPackage) source() (name, version string) {
	name, version, _ = strings.Cut(p["Source"], " ")
	return cmp.Or(name, p["Package"]), cmp.Or(strings.Trim(version, "()"), p["Version"])
}

// components returns the entries for the SBOM.
func (d *debianLayer) components() []cdx.Component {
	all := []cdx.Component{{Type: cdx.ComponentTypeOS, BOMRef: "debian", Name: "debian", Version: d.release}}
	for _, p := range d.packages {
		name, version := p.source()
		qualifiers := url.Values{"arch": {p["Architecture"]}, "distro": {"debian-" + d.release}, "upstream": {name + "@" + version}}
		ref := "pkg:deb/debian/" + url.QueryEscape(p["Package"]) + "@" + url.QueryEscape(p["Version"]) + "?" + qualifiers.Encode()
		all = append(all, cdx.Component{
			Type: cdx.ComponentTypeLibrary, BOMRef: ref, PackageURL: ref, Name: p["Package"], Version: p["Version"],
			Hashes: &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: p["SHA256"]}},
		})
	}
	return all
}

// notice returns the file that says where the licenses and the sources of the packages are.
func (d *debianLayer) notice() file {
	text := fmt.Appendf(nil, `This image contains unchanged programs and libraries of Debian %s. gregor is not linked with them.
Their licenses, among them the GNU GPL and LGPL, are in /usr/share/doc/PACKAGE/copyright and /usr/share/common-licenses.

Each line below names a package and its source. On Debian, "apt-get source SOURCE=VERSION" gets that source, and
"debsnap SOURCE VERSION" gets one that has since been replaced. If you distribute this image, you must offer these sources too.

`, d.release)
	for _, p := range d.packages {
		name, version := p.source()
		text = fmt.Appendf(text, "%-28s %s=%s\n", p["Package"], name, version)
	}
	return file{path: "usr/share/doc/SOURCES", mode: 0o644, data: text}
}
